// The list of clusters that a cluster's name and Ctrl-K open. Without this, its form leads to the
// cluster list.

import { fetchFragment } from "./connection.js";
import { apply } from "./fragments.js";

export function enableSwitcher() {
  const switcher = document.getElementById("switcher");
  if (!switcher) return;
  const form = switcher.querySelector("form");
  const links = () => [...switcher.querySelectorAll("a")];
  let loading = null;

  function load() {
    const query = new URLSearchParams({ part: "switcher", q: form.elements.q.value, tab: form.dataset.tab });
    const own = (loading = fetchFragment(`${form.action}?${query}`).then((html) => {
      if (html !== null && loading === own) apply(html);
    }));
  }

  switcher.addEventListener("toggle", ({ newState }) => {
    if (newState === "open") load();
    else form.reset();
  });
  form.addEventListener("input", load);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    await loading; // the first match must be of what was typed
    if (links().length) links()[0].click();
  });
  switcher.addEventListener("keydown", (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const items = [form.elements.q, ...links()];
    // In the search field, the first link is marked already.
    const isSkipped = step > 0 && event.target === items[0] && items.length > 2;
    items.at((items.indexOf(event.target) + step + isSkipped) % items.length).focus();
  });
  document.addEventListener("keydown", (event) => {
    const isShortcut = event.key === "k" && (event.ctrlKey || event.metaKey) && !event.altKey;
    if (!isShortcut || event.defaultPrevented) return;
    event.preventDefault();
    switcher.togglePopover();
  });
}
