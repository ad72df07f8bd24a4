// Shows that the cluster is being contacted, which can take seconds, and moves the focus to an error.

const form = document.getElementById("connection-form");
const status = document.getElementById("checking");

form.addEventListener("submit", ({ submitter }) => {
  if (submitter?.value !== "edit" && !form.elements.command?.value) status.textContent = status.dataset.text;
});
window.addEventListener("pageshow", () => {
  status.textContent = "";
});
document.getElementById("refused")?.focus();
