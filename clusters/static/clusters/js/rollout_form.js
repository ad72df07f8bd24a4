// The forms that upgrade several clusters and that apply a file. Their plan is live.

import "./change.js";

const form = document.querySelector("[data-change]");

document.getElementById("select-all")?.addEventListener("click", () => {
  const boxes = [...form.querySelectorAll("input[name=cluster]")];
  const checked = !boxes.every((box) => box.checked);
  for (const box of boxes) box.checked = checked;
  form.dispatchEvent(new Event("input"));
});

// The server decodes the file, and returns the page with its text.
document.getElementById("id_file")?.addEventListener("change", () => {
  form.elements.definitions.value = "";
  form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "intent", value: "plan" }));
  form.submit();
});
