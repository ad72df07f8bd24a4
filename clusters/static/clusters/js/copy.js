// Copy buttons, with a fallback for plain HTTP, which has no Clipboard API.

import { announce } from "./announce.js";

function textOf(source) {
  if (source.dataset.json) return JSON.parse(source.dataset.json);
  const lines = [...source.querySelectorAll("li:not([hidden])")];
  if (!lines.length) return source.textContent.trim();
  return lines.map((line) => [...line.children].map((part) => part.textContent).join("  ")).join("\n");
}

// Collapsed text cannot be selected, so it is copied from a temporary field.
function copyBySelection(text) {
  const field = document.createElement("textarea");
  const before = document.activeElement;
  field.className = "unseen";
  field.value = text;
  document.body.append(field);
  field.select();
  const done = document.execCommand("copy");
  field.remove();
  before?.focus();
  return done;
}

async function copy(source) {
  const text = textOf(source);
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return copyBySelection(text);
  }
}

export function enableCopyButtons() {
  document.addEventListener("click", async (event) => {
    const button = event.target.closest("[data-copy]");
    if (!button) return;
    const done = await copy(document.getElementById(button.dataset.copy));
    const { sayCopied, sayNotCopied } = document.body.dataset;
    announce(done ? sayCopied : sayNotCopied);
    if (!done) return;
    const label = button.lastChild;
    const before = (button.dataset.label ??= label.textContent);
    label.textContent = sayCopied;
    setTimeout(() => {
      label.textContent = before;
    }, 1500);
  });
}
