// Rejects oversized files before they are uploaded.

for (const input of document.querySelectorAll("input[data-most]")) {
  const note = document.getElementById(`large-${input.name}`);
  input.addEventListener("input", () => {
    const isLarge = (input.files[0]?.size ?? 0) > Number(input.dataset.most);
    if (isLarge) input.value = "";
    note.hidden = !isLarge;
  });
}
