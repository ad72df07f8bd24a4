// Loads the Connect drawer when it opens, and keeps it current while it is open. Without this,
// the drawer links to a page with the same content.

import { fetchFragment } from "./connection.js";
import { restoreExampleChoice } from "./example_choice.js";
import { apply } from "./fragments.js";

async function load(drawer) {
  const html = await fetchFragment(drawer.dataset.source);
  if (html === null) return;
  apply(html);
  restoreExampleChoice();
}

// The page of an operation gets its drawer later, so the listeners are on the document.
export function loadConnectDrawer() {
  const refresh = ({ target }) => {
    const drawer = document.querySelector("#connect:popover-open");
    if (drawer && target.contains(drawer)) load(drawer);
  };
  document.addEventListener("toggle", refresh, { capture: true });
  document.addEventListener("fragment-applied", refresh);
}
