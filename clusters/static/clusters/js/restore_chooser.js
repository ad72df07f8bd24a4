// The preview and its confirmation belong to the submitted choices, so an edit disables them
// until their replacement has loaded.

import { morph } from "./fragments.js";
import { showLocalTimes } from "./local_times.js";

// A preview reads the cluster, so it waits for a pause in choosing or typing.
const CHOICE_MS = 250;
const TYPING_MS = 1000;

const chooser = document.getElementById("chooser");
let timer = 0;
let request = null;

function cancelPreview() {
  clearTimeout(timer);
  request?.abort();
  chooser.removeAttribute("aria-busy");
}

// The confirmation is replaced, so that nothing stays accepted. It posts to the page's URL.
function showPreview(page, url) {
  const fresh = page.getElementById("chooser");
  if (!fresh) return;
  showLocalTimes(page);
  history.replaceState(null, "", url);
  const parts = [...fresh.parentElement.children];
  for (const old of [...chooser.parentElement.children]) if (old !== chooser) old.remove();
  chooser.before(...parts.slice(0, parts.indexOf(fresh)));
  chooser.after(...parts.slice(parts.indexOf(fresh) + 1));
  morph(document.querySelector(".heading"), page.querySelector(".heading"));
  for (const notes of fresh.querySelectorAll(".notes")) morph(document.getElementById(notes.id), notes);
  for (const input of fresh.querySelectorAll("input[id]")) {
    document.getElementById(input.id).ariaInvalid = input.ariaInvalid;
  }
  keepChoices();
  setEdited(false);
}

function setEdited(isEdited) {
  chooser.classList.toggle("edited", isEdited);
  for (const part of chooser.parentElement.querySelectorAll("#chooser ~ *")) part.inert = isEdited;
}

// Makes them the defaults, to which Back returns.
function keepChoices() {
  for (const input of chooser.querySelectorAll("[type=text]")) input.defaultValue = input.value;
  for (const radio of chooser.querySelectorAll("[type=radio]")) radio.defaultChecked = radio.checked;
  for (const option of chooser.querySelectorAll("option")) option.defaultSelected = option.selected;
}

async function loadPreview() {
  const choices = new URLSearchParams(new FormData(chooser));
  const { signal } = (request = new AbortController());
  chooser.setAttribute("aria-busy", "true");
  // After a failure, the Preview button leads to a page that explains it.
  const response = await fetch(`${chooser.action}?${choices}`, { signal }).catch(() => null);
  const html = await response?.text().catch(() => null);
  if (signal.aborted) return;
  chooser.removeAttribute("aria-busy");
  if (html) showPreview(new DOMParser().parseFromString(html, "text/html"), response.url);
}

chooser?.addEventListener("submit", cancelPreview);
chooser?.addEventListener("input", ({ target }) => {
  setEdited(true);
  cancelPreview();
  timer = setTimeout(loadPreview, target.type === "text" ? TYPING_MS : CHOICE_MS);
});
// Each goal has its usual moment, unless the user has chosen one.
let hasChosen = false;
chooser?.addEventListener("change", ({ target }) => {
  const { when, at } = chooser.elements;
  hasChosen ||= target.name === "when";
  if (target.name !== "goal") return;
  const isUsual = when.value === "newest" || (when.value === "time" && !at.value.trim());
  if (["delete", "now"].includes(when.value) || (isUsual && !hasChosen)) when.value = target.dataset.when;
});

function isChanged(field) {
  if (field.type === "radio") return field.checked && !field.defaultChecked;
  if (!field.options) return field.value !== field.defaultValue;
  return field.selectedIndex !== Math.max([...field.options].findIndex((one) => one.defaultSelected), 0);
}

// A browser restores edits on Back or on a reload, without an event.
const isRestored = performance.getEntriesByType("navigation")[0]?.type !== "navigate";
window.addEventListener("pageshow", ({ persisted }) => {
  if (!chooser || !(persisted || isRestored)) return;
  chooser.reset();
  setEdited(false);
});
// On a slow connection, the user may have chosen before this script ran.
if (chooser && !isRestored) {
  for (const field of [...chooser.querySelectorAll("input, select")].filter(isChanged)) {
    for (const type of ["input", "change"]) field.dispatchEvent(new Event(type, { bubbles: true }));
  }
}
