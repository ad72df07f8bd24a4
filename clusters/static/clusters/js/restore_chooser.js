// The preview and its confirmation belong to the submitted choices, so an edit hides them.

const chooser = document.getElementById("chooser");
chooser?.addEventListener("input", () => chooser.classList.add("edited"));
// A browser restores edits on Back or on a reload, without an event.
window.addEventListener("pageshow", () => {
  chooser?.reset();
  chooser?.classList.remove("edited");
});
