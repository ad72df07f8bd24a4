// Polls for updates while the page is visible. `data-live` may name the URL to poll.

import { fetchFragment, fragmentUrl } from "./connection.js";
import { apply, morph } from "./fragments.js";

// Updates the browser tab's title on pages where it changes.
function showTitle(root) {
  const { title } = root.querySelector("[data-title]")?.dataset ?? {};
  if (title && document.title !== title) document.title = title;
}

export function pollForUpdates() {
  const root = document.querySelector("[data-live]");
  if (!root) return;
  const every = Number(root.dataset.every) * 1000;
  let timer = 0;
  let failures = 0;

  const again = () => {
    clearTimeout(timer);
    timer = setTimeout(poll, every * Math.min(1 + failures, 5));
  };
  const poll = async () => {
    clearTimeout(timer);
    if (document.hidden) return;
    const html = await fetchFragment(root.dataset.live || fragmentUrl());
    failures = html === null ? failures + 1 : 0;
    if (html !== null) {
      apply(html);
      showTitle(root);
    }
    again();
  };
  document.addEventListener("visibilitychange", () => document.hidden || poll());
  again();
}

// Removes the notice of an outage when it ends, also from pages without live updates.
export function watchOutages() {
  const notices = document.getElementById("outages");
  if (!notices) return;
  setInterval(async () => {
    if (document.hidden || !notices.childElementCount) return;
    const html = await fetchFragment(`${notices.dataset.source}?part=live`);
    const fresh = new DOMParser().parseFromString(html ?? "", "text/html").getElementById("outages");
    if (fresh) morph(notices, fresh);
  }, 5000);
}
