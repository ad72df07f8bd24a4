// The list of keys: its search, and the value beside it. The history entry holds the search text,
// the number of matches and the open key, so that Back restores them and no URL has the text.

import { enableKeyboard, enableSelection } from "./key_rows.js";
import { showLocalTimes } from "./local_times.js";

const wideScreen = matchMedia("(min-width: 70rem)");
// A search pauses after this many further matches.
const MAX_NEW_ROWS = 100;
// A held arrow key must not read, and audit, every value that it passes.
const FOLLOW_MS = 150;

const element = (id) => document.getElementById(id);
const form = element("key-search");
const pane = element("key-pane");
let request = null;
let searched = null;
let opened = null;
let following = 0;

const remember = (changes) => history.replaceState({ ...history.state, ...changes }, "");
const matchCount = () => element("matches").querySelectorAll("tbody tr").length;
const hasPane = () => Boolean(pane.parentElement.dataset.paneUrl) && wideScreen.matches;

async function fetchPart(url, id, options) {
  const response = await fetch(url, { redirect: "error", ...options });
  const part = new DOMParser().parseFromString(await response.text(), "text/html").getElementById(id);
  if (!part) throw new Error(response.statusText);
  showLocalTimes(part);
  return part;
}

function showMatches(fresh, isFirst) {
  const part = (id) => fresh.querySelector(`#${id}`);
  if (isFirst) return element("key-matches").replaceChildren(fresh);
  element("matches").querySelector("tbody").append(...fresh.querySelectorAll("tbody tr"));
  element("no-matches").hidden = part("no-matches").hidden || Boolean(element("matches").querySelector("tbody tr"));
  if (part("search-failure").hidden) element("search-progress").replaceChildren(...part("search-progress").childNodes);
  return element("search-failure").replaceWith(part("search-failure"));
}

function showButtons(isRunning) {
  element("search-stop").hidden = !isRunning;
  element("search-more").hidden = isRunning || !searched.get("cursor");
}

function switchList(hasMatches) {
  element("key-matches").hidden = !hasMatches;
  element("key-list").hidden = hasMatches;
  for (const box of element("key-split").querySelectorAll(":checked")) box.checked = false;
  element("key-split").dispatchEvent(new Event("change"));
}

async function readMatches(controller, wanted) {
  for (;;) {
    const options = { method: "POST", body: searched, signal: controller.signal };
    const fresh = await fetchPart(`${form.action}?part=live`, "matches", options);
    const hasFailed = !fresh.querySelector("#search-failure").hidden;
    showMatches(fresh, !searched.get("cursor"));
    if (!searched.get("cursor")) switchList(true);
    if (hasFailed) return;
    remember({ count: matchCount() });
    searched.set("cursor", fresh.dataset.cursor);
    if (!fresh.dataset.cursor || matchCount() >= wanted) return;
    showButtons(true);
  }
}

async function search(wanted) {
  request?.abort();
  const controller = (request = new AbortController());
  form.setAttribute("aria-busy", "true");
  element("search-lost").hidden = true;
  await readMatches(controller, wanted).catch(() => (element("search-lost").hidden = controller.signal.aborted));
  if (request !== controller) return;
  form.removeAttribute("aria-busy");
  if (element("matches")) showButtons(false);
}

async function showValue(link) {
  clearTimeout(following);
  opened?.removeAttribute("aria-current");
  opened = link;
  link.setAttribute("aria-current", "true");
  remember({ key: link.search });
  try {
    const headers = { "X-Search-Text": encodeURIComponent(history.state.text ?? "") };
    const value = await fetchPart(pane.parentElement.dataset.paneUrl + link.search, "value", { headers });
    if (opened !== link) return;
    pane.replaceChildren(value);
    pane.hidden = false;
    const mark = value.querySelector("mark");
    if (mark) mark.parentElement.scrollTop = mark.offsetTop - mark.parentElement.clientHeight / 2;
  } catch {
    if (opened !== link) return;
    remember({ key: null }); // or Back would lead there again
    location.assign(link.href); // its page explains the error
  }
}

// Shows what the history entry describes.
async function restore() {
  const { text = "", count = 0, key } = history.state ?? {};
  request?.abort();
  clearTimeout(following);
  opened?.removeAttribute("aria-current");
  opened = null;
  pane.hidden = true;
  form.elements.text.value = text;
  searched = new URLSearchParams(new FormData(form));
  if (text) await search(Math.max(count, MAX_NEW_ROWS));
  else switchList(false);
  const links = element(text ? "key-matches" : "key-list").querySelectorAll("[data-key-link]");
  const link = history.state?.key === key && [...links].find((each) => each.search === key);
  if (!link) return;
  link.focus();
  if (hasPane()) showValue(link);
}

// An empty text returns to the list.
function startSearch(text) {
  const isSameEntry = text === (history.state?.text ?? "");
  history[isSameEntry ? "replaceState" : "pushState"]({ text }, "");
  restore();
}

element("key-split")?.addEventListener("click", (event) => {
  const { target, ctrlKey, metaKey, shiftKey } = event;
  const link = target.closest("[data-key-link]");
  if (target.id === "search-stop") request.abort();
  if (ctrlKey || metaKey || shiftKey) return;
  if (target.id === "search-close") {
    event.preventDefault();
    startSearch("");
  } else if (link && hasPane()) {
    event.preventDefault();
    showValue(link);
  } else if (link) {
    remember({ key: link.search });
  }
});

form?.addEventListener("submit", (event) => {
  event.preventDefault();
  if (event.submitter?.id === "search-more") search(matchCount() + MAX_NEW_ROWS);
  else startSearch(form.elements.text.value);
});

if (form) {
  // A link to a fragment, such as the one that skips the header, adds an entry without a state.
  window.addEventListener("popstate", () => (history.state ? restore() : remember({ text: searched?.get("text") })));
  // A link to this very page, such as Browse, would keep the entry's state.
  document.addEventListener("click", ({ target, defaultPrevented }) => {
    if (!defaultPrevented && target.closest("a")?.href === location.href) remember({ text: "", key: null });
  });
  if (history.state) restore();
  else remember({ text: "" });
}
enableSelection(element("key-split"));
enableKeyboard((link) => {
  clearTimeout(following);
  if (link.matches("[data-key-link]") && hasPane()) following = setTimeout(showValue, FOLLOW_MS, link);
});
