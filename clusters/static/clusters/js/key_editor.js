// The form that puts a key.

import { enableCodeEditor } from "./code_editor.js";

const form = document.getElementById("key-form");
const file = document.getElementById("id_file");
const value = document.getElementById("id_value");
const maxBytes = Number(file.dataset.maxBytes);
const textToSave = value && form.querySelector("select[name=encoding]") ? enableCodeEditor(value) : () => value.value;

// The server would refuse an oversized request without sending the form back.
function requireSize(field, bytes) {
  field.setCustomValidity(bytes > maxBytes ? file.dataset.sayTooLarge : "");
}

file.addEventListener("change", () => requireSize(file, file.files[0]?.size ?? 0));
// Indented JSON can be too large and still fit on one line.
function checkText() {
  requireSize(value, new Blob([value.value]).size);
  if (value.validity.customError) requireSize(value, new Blob([textToSave()]).size);
}

value?.addEventListener("input", checkText);
form.elements.indented?.addEventListener("change", checkText);

// Django limits form fields to 1 MiB, but not files.
form.addEventListener("formdata", ({ formData }) => {
  if (value) formData.set("value", new Blob([file.files.length ? "" : textToSave()]), "value");
});

// A form that is sent without a login would lose its text. A new login also has a new CSRF token.
async function renewToken() {
  const response = await fetch(form.dataset.loginCheck, { redirect: "manual" });
  if (response.type === "opaqueredirect" || response.status >= 500) throw new Error("no login");
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  const token = page.querySelector("[name=csrfmiddlewaretoken]");
  if (token) form.elements.csrfmiddlewaretoken.value = token.value;
}

let hasLogin = false;
form.addEventListener("submit", async (event) => {
  if (hasLogin) return;
  event.preventDefault();
  hasLogin = await renewToken().then(() => true, () => false);
  document.getElementById("login-expired").hidden = hasLogin;
  if (hasLogin) form.requestSubmit();
  hasLogin = false;
});
