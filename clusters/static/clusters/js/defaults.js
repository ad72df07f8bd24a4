// Fields whose default the server chooses from other fields, until the user sets them.

const HIDDEN_DEFAULTS = { tls: "tls-default", who_connects: "who-default" };

document.addEventListener("input", ({ target }) => {
  if (Object.hasOwn(HIDDEN_DEFAULTS, target.name)) document.getElementById(HIDDEN_DEFAULTS[target.name])?.remove();
});

// A field that was edited once ignores the attributes of later fragments.
document.addEventListener("fragment-applied", ({ target }) => {
  if (!target.matches("[data-follows]")) return;
  for (const input of target.querySelectorAll("input")) {
    if (input.type === "radio") input.checked = input.defaultChecked;
    else if (input !== document.activeElement) input.value = input.defaultValue;
  }
});
