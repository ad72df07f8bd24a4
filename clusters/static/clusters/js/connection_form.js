// Shows that a cluster or destination is being contacted, which can take seconds, and moves the focus to an error.

const status = document.getElementById("checking");
const form = status.closest("form");

form.addEventListener("submit", ({ submitter }) => {
  if (submitter?.value !== "edit" && !form.elements.command?.value) status.textContent = status.dataset.text;
});
window.addEventListener("pageshow", () => {
  status.textContent = "";
});
document.getElementById("refused")?.focus();
