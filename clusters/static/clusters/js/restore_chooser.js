// The preview and its confirmation belong to the submitted choices, so an edit hides them.

const chooser = document.getElementById("chooser");
chooser?.addEventListener("input", () => chooser.classList.add("edited"));
// Some keys are best taken from just before their delete, unless the user chose a moment.
let hasChosen = false;
chooser?.addEventListener("change", ({ target }) => {
  const { when } = chooser.elements;
  hasChosen ||= target.name === "when";
  if (target.name !== "what") return;
  if (target.value === "keys" && when.value === "newest" && !hasChosen) when.value = "delete";
  if (target.value === "all" && when.value === "delete") when.value = "newest";
});
// A browser restores edits on Back or on a reload, without an event.
window.addEventListener("pageshow", () => {
  chooser?.reset();
  chooser?.classList.remove("edited");
});
