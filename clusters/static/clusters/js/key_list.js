// The list of keys: its search, the selection of all rows, and the value beside it.

const wideScreen = matchMedia("(min-width: 70rem)");
// A search pauses after this many further matches.
const MAX_NEW_ROWS = 100;
// One transaction deletes them.
const MAX_SELECTED = 128;

const element = (id) => document.getElementById(id);
const form = element("key-search");
const pane = element("key-pane");
let request = null;
let searched = null;
let opened = null;

async function fetchPart(url, id, options) {
  const response = await fetch(url, { redirect: "error", ...options });
  const part = new DOMParser().parseFromString(await response.text(), "text/html").getElementById(id);
  if (!part) throw new Error(response.statusText);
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

async function search(controller) {
  for (let rows = 0; rows < MAX_NEW_ROWS; ) {
    const options = { method: "POST", body: searched, signal: controller.signal };
    const fresh = await fetchPart(`${form.action}?part=live`, "matches", options);
    const hasFailed = !fresh.querySelector("#search-failure").hidden;
    rows += fresh.querySelectorAll("tbody tr").length;
    showMatches(fresh, !searched.get("cursor"));
    element("key-matches").hidden = false;
    element("key-list").hidden = true;
    for (const box of element("key-list").querySelectorAll(":checked")) box.checked = false;
    if (hasFailed) return;
    searched.set("cursor", fresh.dataset.cursor);
    if (!fresh.dataset.cursor) return;
    showButtons(true);
  }
}

form?.addEventListener("submit", async (event) => {
  event.preventDefault();
  request?.abort();
  const controller = (request = new AbortController());
  if (event.submitter?.id !== "search-more") searched = new URLSearchParams(new FormData(form));
  form.setAttribute("aria-busy", "true");
  element("search-lost").hidden = true;
  await search(controller).catch(() => (element("search-lost").hidden = controller.signal.aborted));
  if (request !== controller) return;
  form.removeAttribute("aria-busy");
  if (element("matches")) showButtons(false);
});

async function showValue(link) {
  opened?.removeAttribute("aria-current");
  opened = link;
  link.setAttribute("aria-current", "true");
  try {
    const value = await fetchPart(pane.parentElement.dataset.paneUrl + link.search, "value");
    if (opened !== link) return;
    pane.replaceChildren(value);
    pane.hidden = false;
  } catch {
    location.assign(link.href); // its page explains the error
  }
}

element("key-split")?.addEventListener("click", (event) => {
  const { target, ctrlKey, metaKey, shiftKey } = event;
  const link = target.closest("[data-key-link]");
  if (target.id === "search-stop") request.abort();
  if (target.matches("[data-select-all]")) {
    const boxes = target.closest("table").querySelectorAll("[name=selected]");
    boxes.forEach((box, index) => (box.checked = target.checked && index < MAX_SELECTED));
  }
  if (link && pane.parentElement.dataset.paneUrl && wideScreen.matches && !(ctrlKey || metaKey || shiftKey)) {
    event.preventDefault();
    showValue(link);
  }
});
