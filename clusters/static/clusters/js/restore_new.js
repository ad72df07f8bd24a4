// Updates who can connect to the new cluster of a restore while its form is edited.

import "./defaults.js";
import { apply } from "./fragments.js";

const TYPING_MS = 300;
const FIELDS = ["who_connects", "bind_address", "hosts", "tls", "name", "size", "accept"];
const PARTS = ["who-connects", "restore-tls-switch", "restore-access", "restore-accept"];

let timer = 0;
let request = null;

async function preview(form) {
  const body = new FormData(form);
  body.set("way", "preview");
  const { signal } = (request = new AbortController());
  const response = await fetch(form.action, { method: "POST", body, signal }).catch(() => null);
  const html = await response?.text().catch(() => null);
  if (signal.aborted) return;
  const page = new DOMParser().parseFromString(html ?? "", "text/html");
  apply(PARTS.map((id) => page.getElementById(id)?.outerHTML ?? "").join(""));
  // After a failure, the sentence would describe earlier values.
  document.getElementById("restore-access").hidden = !page.getElementById("restore-access");
}

// The chooser replaces the form, so the listener is on the document.
document.addEventListener("input", ({ target }) => {
  if (target.form?.id !== "restore-new" || !FIELDS.includes(target.name)) return;
  clearTimeout(timer);
  request?.abort();
  timer = setTimeout(() => target.isConnected && preview(target.form), TYPING_MS);
});
