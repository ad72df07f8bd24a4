// Navigates to form errors: expands the enclosing sections and focuses the field.

const form = document.querySelector("[data-create]");
let known = wrongNotes();

const notesOf = (input) => document.getElementById(input.getAttribute("aria-describedby").split(" ")[0]);

function wrongNotes() {
  const open = form.querySelectorAll(".notes :is([data-wrong], input[name=accept]:not(:checked))");
  const needed = form.querySelectorAll("#settings-line[data-needed]");
  return new Set([...open, ...needed].map((sign) => (sign.closest(".notes") ?? sign).id));
}

function unfold(element) {
  for (let box = element.closest("details"); box; box = box.parentElement.closest("details")) box.open = true;
}

// Returns the control to fix: an unchecked warning, or else the field with the error.
function fieldOf(element) {
  const box = element.querySelector("input[name=accept]:not(:checked)");
  const described = form.querySelector(`[aria-describedby~="${element.id}"]`);
  if (box || described?.nodeName !== "FIELDSET") return box ?? described ?? element;
  return described.querySelector("input:checked:enabled") ?? described.querySelector("input:enabled") ?? element;
}

export function focusProblem(id) {
  const element = document.getElementById(id);
  if (!element) return;
  unfold(element);
  const field = fieldOf(element);
  field.focus({ preventScroll: true });
  (field === element ? element : field.closest(".field") ?? field).scrollIntoView({ block: "nearest" });
}

// Marks invalid fields, and expands a section when a new error appears in it.
export function markInvalid() {
  for (const input of form.querySelectorAll("[aria-describedby]")) {
    if (notesOf(input)?.querySelector("[data-wrong]")) input.setAttribute("aria-invalid", "true");
    else input.removeAttribute("aria-invalid");
  }
  const wrong = wrongNotes();
  for (const id of wrong) if (!known.has(id)) unfold(document.getElementById(id));
  known = wrong;
}

export function followLinks() {
  form.addEventListener("click", (event) => {
    const link = event.target.closest("a[href^='#']");
    if (!link) return;
    event.preventDefault();
    focusProblem(link.getAttribute("href").slice(1));
  });
}
