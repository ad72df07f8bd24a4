// Announces a message to screen readers.

export function announce(words) {
  const element = document.getElementById("announcement");
  element.textContent = "";
  setTimeout(() => {
    element.textContent = words;
  }, 50);
}
