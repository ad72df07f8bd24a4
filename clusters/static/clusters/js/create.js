// Forms with a live plan: updates the plan on input, then runs the host checks.

import { fetchFragment } from "./connection.js";
import "./defaults.js";
import { apply } from "./fragments.js";
import { followLinks, focusProblem, markInvalid } from "./problems.js";

const TYPING = 300;
const QUIET = 1000;
const POLL = 400;

const form = document.querySelector("[data-create]");
const check = document.getElementById("check");
let request = new AbortController();
let typing = 0;
let quiet = 0;
let checked = "";
let changes = 0;
let previewedChanges = 0; // the number of changes that the displayed plan and errors reflect

const fingerprint = () => document.getElementById("plan").dataset.fingerprint ?? "";
const wait = (time) => new Promise((resolve) => setTimeout(resolve, time));

function post(address) {
  return fetchFragment(address, { method: "POST", body: new FormData(form), signal: request.signal });
}

async function preview() {
  request.abort();
  clearTimeout(quiet); // the displayed plan is stale
  const mine = new AbortController();
  const sent = changes;
  request = mine;
  const html = await post(form.dataset.preview);
  if (html === null) {
    if (!mine.signal.aborted) schedule(QUIET); // retry: the displayed plan is stale
    return;
  }
  // Defaults for earlier values would undo later input, whose preview is scheduled.
  apply(html, sent === changes ? [] : ["who-connects"]);
  previewedChanges = sent;
  markInvalid();
  planCheck();
  const again = document.getElementById("plan").dataset.again;
  if (again) schedule(Number(again) * 1000);
}

function schedule(time) {
  clearTimeout(typing);
  typing = setTimeout(preview, time);
}

function typed() {
  changes += 1;
  clearTimeout(quiet);
  schedule(TYPING);
}

// Host checks are expensive: run them once per valid plan, after typing stops.
function planCheck() {
  if (!form.dataset.check) return;
  clearTimeout(quiet);
  check.hidden = !fingerprint();
  check.classList.toggle("old", checked !== fingerprint());
  if (fingerprint() && checked !== fingerprint()) quiet = setTimeout(runCheck, QUIET);
}

async function runCheck() {
  clearTimeout(quiet);
  if (!fingerprint()) return;
  const mine = fingerprint();
  const isWanted = () => checked === mine && fingerprint() === mine;
  let begun = false;
  checked = mine;
  while (isWanted()) {
    const html = await (begun ? fetchFragment(check.dataset.poll) : post(form.dataset.check));
    if (!isWanted()) return;
    if (html !== null) {
      apply(html);
      check.classList.remove("old");
      if (!check.dataset.poll) {
        preview(); // update the submit button with the check's result
        return;
      }
      begun = true;
    }
    await wait(html === null ? QUIET : POLL); // a request may fail
  }
}

// Block a form with known errors, unless later input may have fixed them.
function blocked(event) {
  const isCreate = event.submitter?.value === "create";
  return isCreate && previewedChanges === changes && document.querySelector("#create [data-fix]")?.dataset.fix;
}

function send(event) {
  if (event.submitter?.hasAttribute("data-check-now")) {
    event.preventDefault();
    checked = "";
    runCheck();
  } else if (blocked(event)) {
    event.preventDefault();
    focusProblem(blocked(event));
  } else if (form.dataset.sent) {
    event.preventDefault();
  } else {
    form.dataset.sent = "yes";
    event.submitter?.setAttribute("aria-disabled", "true");
  }
}

function forgetSending() {
  delete form.dataset.sent;
  for (const button of form.querySelectorAll("[aria-disabled]")) button.removeAttribute("aria-disabled");
}

// The user may have typed before this script was loaded.
function wasTyped() {
  return [...form.elements].some((field) => "defaultValue" in field && field.value !== field.defaultValue);
}

const hostBoxes = () => form.querySelectorAll("#host-choice input[name=hosts]");

// A cluster's hosts are of one kind, so ticking one clears those of other kinds.
function keepOneKind({ target }) {
  if (!target.matches("#host-choice input[name=hosts]:checked")) return;
  for (const box of hostBoxes()) box.checked &&= box.dataset.kind === target.dataset.kind;
}

function selectHosts({ target }) {
  const names = target.closest("[data-hosts]")?.dataset.hosts.split(" ");
  if (!names) return;
  for (const box of hostBoxes()) box.checked = names.includes(box.value);
  typed();
}

form.addEventListener("input", keepOneKind);
form.addEventListener("click", selectHosts);
form.addEventListener("input", typed);
form.addEventListener("submit", send);
followLinks();
window.addEventListener("pageshow", forgetSending);
document.getElementById("refused")?.focus();
if (wasTyped()) {
  changes += 1;
  schedule(0);
} else if (document.getElementById("plan").dataset.again) schedule(QUIET);
else planCheck();
