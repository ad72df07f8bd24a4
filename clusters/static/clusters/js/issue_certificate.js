// Saves a new certificate's zip, then shows what was issued. A plain download would leave the
// page unchanged.

import { fetchFragment } from "./connection.js";
import { restoreExampleChoice } from "./example_choice.js";
import { showLocalTimes } from "./local_times.js";

const FILE_NAME = /filename(?:="|\*=utf-8'')([^"]*)/;

let isSending = false;

async function download(form) {
  const request = { method: "POST", body: new FormData(form), redirect: "manual" };
  const response = await fetch(form.action, request);
  if (!response.ok) return null;
  const link = document.createElement("a");
  link.href = URL.createObjectURL(await response.blob());
  link.download = decodeURIComponent(response.headers.get("Content-Disposition").match(FILE_NAME)[1]);
  link.click();
  return response.headers.get("Content-Location");
}

async function issue(form) {
  const issued = await download(form).catch(() => null);
  // The server explains a refusal on a page, and never accepts the same form twice.
  if (!issued) return form.submit();
  form.reset();
  form.querySelector("[data-warning-code]")?.remove();
  form.elements.previous.value = issued; // the same values are now a new request
  const result = document.getElementById("issued");
  result.innerHTML = (await fetchFragment(`${issued}&part=live`)) ?? "";
  showLocalTimes(result);
  restoreExampleChoice();
  result.focus();
}

export function issueCertificates() {
  document.addEventListener("submit", async (event) => {
    if (event.target.id !== "issue-certificate") return;
    event.preventDefault();
    if (isSending) return;
    isSending = true;
    await issue(event.target);
    isSending = false;
  });
}
