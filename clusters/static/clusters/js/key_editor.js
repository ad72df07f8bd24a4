// The form that puts a key.

const form = document.getElementById("key-form");
const file = document.getElementById("id_file");
const value = document.getElementById("id_value");
const maxBytes = Number(file.dataset.maxBytes);

// The server would refuse an oversized request without sending the form back.
function requireSize(field, bytes) {
  field.setCustomValidity(bytes > maxBytes ? file.dataset.sayTooLarge : "");
}

file.addEventListener("change", () => requireSize(file, file.files[0]?.size ?? 0));
value?.addEventListener("input", () => requireSize(value, new Blob([value.value]).size));

// Django limits form fields to 1 MiB, but not files.
form.addEventListener("formdata", ({ formData }) => {
  if (value) formData.set("value", new Blob([file.files.length ? "" : value.value]), "value");
});
