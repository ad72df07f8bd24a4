// Morphs the page into the HTML from the server. Unchanged nodes are kept, which preserves
// focus, selection, scroll position and open <details>. An element with `data-keep` belongs to
// a script, and is left as it is.

import { showLocalTimes } from "./local_times.js";

const keyOf = (node) => node.id || node.dataset?.key || "";
const alike = (one, other) => one.nodeName === other.nodeName && keyOf(one) === keyOf(other);

function copyAttributes(old, fresh) {
  const kept = old.nodeName === "DETAILS" ? ["open"] : [];
  for (const { name } of [...old.attributes]) {
    if (!fresh.hasAttribute(name) && !kept.includes(name)) old.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) !== value && !kept.includes(name)) old.setAttribute(name, value);
  }
}

function copyChildren(old, fresh) {
  const keyed = new Map([...old.children].filter(keyOf).map((child) => [keyOf(child), child]));
  let here = old.firstChild;
  for (const wanted of [...fresh.childNodes]) {
    const key = keyOf(wanted);
    const candidate = key ? keyed.get(key) : here;
    if (candidate && alike(candidate, wanted)) {
      if (candidate === here) here = here.nextSibling;
      else old.insertBefore(candidate, here);
      morph(candidate, wanted);
    } else {
      old.insertBefore(wanted, here);
    }
  }
  while (here) {
    const next = here.nextSibling;
    here.remove();
    here = next;
  }
}

export function morph(old, fresh) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  if (old.hasAttribute("data-keep") && fresh.hasAttribute("data-keep")) return;
  copyAttributes(old, fresh);
  copyChildren(old, fresh);
}

// Updates each page element whose ID matches a top-level element of the response.
// Returns the parsed response.
export function apply(html, skippedIds = []) {
  const response = new DOMParser().parseFromString(html, "text/html");
  showLocalTimes(response);
  for (const fresh of [...response.body.children]) {
    const old = fresh.id && document.getElementById(fresh.id);
    if (!old || skippedIds.includes(old.id)) continue;
    morph(old, fresh);
    old.dispatchEvent(new Event("fragment-applied", { bubbles: true }));
  }
  return response;
}
