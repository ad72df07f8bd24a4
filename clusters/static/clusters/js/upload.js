// Uploads a snapshot with a progress bar.

import { apply } from "./fragments.js";

const INVALID = 422;
// The number of bytes that the server needs to identify a file type.
const BEGINNING = 65536;
// Offset and signature of each format that the server accepts.
const SIGNATURES = [
  [16, "\xed\xda\x0c\xed"], // etcd's database
  [0, "\x1f\x8b"], // gzip
  [0, "PK\x03\x04"], // zip
  [0, "\x28\xb5\x2f\xfd"], // zstd
  [0, "\x50\x2a\x4d\x18"], // pzstd
  [0, "\xfd7zXZ\x00"], // xz
  [0, "BZh"], // bzip2
  [257, "ustar"], // tar
];

const form = document.getElementById("upload");
const part = (selector) => form.querySelector(selector);

async function mayBeSnapshot(file) {
  const head = String.fromCharCode(...new Uint8Array(await file.slice(0, 512).arrayBuffer()));
  return SIGNATURES.some(([offset, signature]) => head.startsWith(signature, offset));
}

// For other files, send only the start: enough for an error that names the file type.
async function formData() {
  const body = new FormData(form);
  const file = body.get("file");
  if (!(await mayBeSnapshot(file))) body.set("file", file.slice(0, BEGINNING), file.name);
  return body;
}

function show(sent, total) {
  const isSent = sent === total;
  const bar = part("progress");
  part("#uploading").hidden = false;
  part("[data-sent]").hidden = !isSent;
  part("[data-percent]").textContent = isSent ? "" : `${Math.floor((100 * sent) / total)} %`;
  if (isSent) bar.removeAttribute("value");
  else bar.value = sent / total;
}

function settle(isCutOff) {
  part("#uploading").hidden = true;
  part("#cut-off").hidden = !isCutOff;
  part("button").disabled = false;
}

function ended(request) {
  if (request.status === INVALID) {
    apply(request.responseText);
    settle(false);
    part("[aria-invalid]")?.focus();
  } else if (request.status === 200) {
    location.assign(request.responseURL); // the restore page
  } else {
    settle(true);
  }
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  part("button").disabled = true;
  part("#cut-off").hidden = true;
  const request = new XMLHttpRequest();
  request.upload.addEventListener("progress", ({ loaded, total }) => show(loaded, total));
  request.addEventListener("load", () => ended(request));
  request.addEventListener("error", () => settle(true));
  request.open("POST", `${form.action}?part=live`);
  request.send(await formData());
});
