// Expands the <details> around a link target; not every browser does.

const unfold = () => {
  const part = document.getElementById(decodeURIComponent(location.hash.slice(1)));
  const folded = part?.closest("details:not([open])");
  if (!folded) return;
  folded.open = true;
  part.scrollIntoView();
};

addEventListener("hashchange", unfold);
unfold();
