// Keeps the plan of a cluster change in step with the form. The server refuses a
// confirmation whose plan is out of date, so correctness does not depend on this script.

import { fetchFragment } from "./connection.js";
import { apply } from "./fragments.js";

const TYPING = 250;
const RETRY = 1000;
const NOT_IN_PLAN = new Set(["accept", "confirm", "pause_on_failure"]);

const form = document.querySelector("[data-change]");
const runButton = () => document.getElementById("run-change");
let request = new AbortController();
let timer = 0;

function markInvalid() {
  for (const notes of form.querySelectorAll(".notes")) {
    const input = form.querySelector(`[aria-describedby~="${notes.id}"]`);
    if (notes.querySelector("[data-wrong]")) input?.setAttribute("aria-invalid", "true");
    else input?.removeAttribute("aria-invalid");
  }
}

async function refresh() {
  request = new AbortController();
  const { signal } = request;
  const body = new FormData(form);
  body.set("intent", "plan");
  const html = await fetchFragment(`${form.action}?part=live`, { method: "POST", body, signal });
  if (signal.aborted) return;
  if (html === null) {
    schedule(RETRY);
    return;
  }
  apply(html); // also enables the button again
  markInvalid();
}

function schedule(delay) {
  request.abort();
  clearTimeout(timer);
  runButton()?.setAttribute("disabled", "");
  document.getElementById("change-plan").setAttribute("aria-busy", "true");
  timer = setTimeout(refresh, delay);
}

function isEdited(field) {
  if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((o) => o.defaultSelected));
  if (field.type === "radio" || field.type === "checkbox") return field.checked !== field.defaultChecked;
  return field.value !== field.defaultValue;
}

form.addEventListener("input", ({ target }) => {
  if (!NOT_IN_PLAN.has(target.name)) schedule(TYPING);
});
// Enter in a field updates the plan; it does not start the change.
form.addEventListener("submit", (event) => {
  if (event.submitter?.value !== "plan") return;
  event.preventDefault();
  schedule(0);
});
// The user may have typed before this script was loaded.
if ([...form.querySelectorAll("input, select, textarea")].some(isEdited)) schedule(0);
