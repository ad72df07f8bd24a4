// Switches between light and dark without loading the page, so that no input is lost.

// Save in sequence, because the last response sets the cookie.
let saving = Promise.resolve();

export function switchTheme() {
  document.addEventListener("submit", (event) => {
    const form = event.target.closest("[data-theme-switch]");
    if (!form) return;
    event.preventDefault();
    const chosen = event.submitter;
    const body = new FormData(form, chosen);
    document.documentElement.dataset.theme = form.dataset.themeSwitch = chosen.value;
    // CSS now shows a different button, which takes the focus.
    [...form.querySelectorAll("button")].find((button) => button.offsetParent)?.focus();
    // keepalive completes the request even if the user leaves the page.
    const choice = { method: "POST", body, redirect: "manual", keepalive: true };
    saving = saving.then(() => fetch(form.action, choice)).catch(() => {});
  });
}
