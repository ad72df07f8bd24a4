// Remembers the location and the language of the examples for the browser's session, so that the
// drawer and the result of Add an application agree. The location is kept by cluster and by the
// server's default, so a cluster that is opened to other machines opens on that tab.

const keyOf = (radio) =>
  radio.closest(".languages") ? "language" : `location:${radio.closest(".examples").dataset.choice}`;

export function restoreExampleChoice() {
  for (const radio of document.querySelectorAll(".examples [type=radio]")) {
    if (sessionStorage.getItem(keyOf(radio)) === radio.value) radio.checked = true;
  }
}

export function rememberExampleChoice() {
  restoreExampleChoice();
  document.addEventListener("change", ({ target }) => {
    if (target.matches(".examples [type=radio]")) sessionStorage.setItem(keyOf(target), target.value);
  });
  // The answers "This machine" and "Containers" create the same cluster.
  document.addEventListener("submit", ({ target }) => {
    const answer = target.elements.who_connects?.value;
    if (answer === "machine" || answer === "container") {
      sessionStorage.setItem(`location:${target.elements.name?.value}:machine`, answer);
    }
  });
}
