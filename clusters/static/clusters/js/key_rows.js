// The rows of a list of keys: selecting them, and moving between them with the keyboard.

// One transaction deletes them.
const MAX_SELECTED = 128;

export function enableSelection(lists) {
  const count = document.getElementById("selection-count");
  if (!count) return;
  let anchor = null;
  lists.addEventListener("click", ({ target, shiftKey }) => {
    if (target.type !== "checkbox") return;
    const boxes = [...target.closest("table").querySelectorAll("[name=selected]")];
    if (target.matches("[data-select-all]")) {
      boxes.forEach((box, index) => (box.checked = target.checked && index < MAX_SELECTED));
      return;
    }
    if (shiftKey && boxes.includes(anchor)) {
      const ends = [boxes.indexOf(anchor), boxes.indexOf(target)];
      for (const box of boxes.slice(Math.min(...ends), Math.max(...ends) + 1)) box.checked = target.checked;
    }
    anchor = target;
  });
  const showCount = () => {
    count.textContent = count.dataset.say.replace("{count}", lists.querySelectorAll("[name=selected]:checked").length);
  };
  lists.addEventListener("change", showCount);
  window.addEventListener("pageshow", showCount); // Back restores the checkboxes
}

// Calls `onMove` with the link, or else the cell, that an arrow key has focused.
export function enableKeyboard(onMove) {
  const field = document.querySelector(".key-tools [type=search]");

  function move(from, step) {
    const cells = [...document.querySelectorAll(".key-rows tbody th")].filter((cell) => cell.offsetParent);
    const index = cells.indexOf(from.closest("tr")?.cells[0]);
    if (index === 0 && step < 0) field.focus();
    const cell = cells[index + step];
    if (!cell) return index >= 0;
    // A viewer's keys are not links.
    const target = cell.querySelector("[data-key-link], [data-folder-link]") ?? Object.assign(cell, { tabIndex: -1 });
    target.focus();
    onMove(target);
    return true;
  }

  function follow(link) {
    if (link?.offsetParent) link.click();
    return Boolean(link?.offsetParent);
  }

  document.getElementById("skip-to-keys")?.addEventListener("click", (event) => {
    if (move(event.target, 1)) event.preventDefault();
  });
  document.addEventListener("keydown", (event) => {
    const { key, target } = event;
    if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
    if (key === "/" && !target.matches("textarea, select, input:not([type=checkbox])")) {
      event.preventDefault();
      field.focus();
      field.select();
    }
    // Elsewhere, as in a long value, the arrow keys keep their meaning.
    const isInList = target.matches("body, main, .key-rows *");
    const actions = {
      ArrowDown: () => (isInList || target === field) && move(target, 1),
      ArrowUp: () => isInList && move(target, -1),
      ArrowRight: () => isInList && follow(target.closest("[data-folder-link]")),
      ArrowLeft: () => isInList && follow(document.querySelector("#key-path a:has(+ code)")),
    };
    if (!event.shiftKey && actions[key]?.()) event.preventDefault();
  });
}
