// Scrolls a log excerpt into view when it is expanded.

export function showNewestLines() {
  const show = (event) => {
    if (!event.target.open) return;
    const box = event.target.querySelector(":scope > .evidence");
    box?.scrollIntoView({ block: "nearest" });
  };
  document.addEventListener("toggle", show, true); // it does not bubble
}
