// Closes menus on an outside click or Escape, and moves through them with the arrow keys.

function moveFocus(event) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const menu = event.target.closest("details.menu");
  if (!step || !menu || event.target.matches("input, select, textarea, pre")) return;
  event.preventDefault();
  menu.open = true;
  const items = [...menu.querySelectorAll("a[href], button:enabled")].filter((item) => item.offsetParent);
  const index = items.indexOf(event.target);
  items.at(index < 0 && step < 0 ? -1 : (index + step) % items.length)?.focus();
}

export function closeMenusOnLeave() {
  const close = (but) => {
    for (const menu of document.querySelectorAll("details.menu[open]")) {
      if (!menu.contains(but)) menu.open = false;
    }
  };
  document.addEventListener("click", (event) => close(event.target));
  document.addEventListener("keydown", moveFocus);
  document.addEventListener("keydown", (event) => {
    if (event.key !== "Escape") return;
    const open = document.querySelector("details.menu[open]");
    if (!open) return;
    open.open = false;
    open.querySelector("summary").focus();
  });
}
