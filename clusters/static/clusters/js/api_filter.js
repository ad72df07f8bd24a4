// Filters the REST reference: shows the calls and bodies that have all typed words.

const input = document.getElementById("api-filter");

// A path with real names in it matches the parameters of its route.
const isPathOf = (word, text) => {
  const route = word.startsWith("/api/") && text.match(/\/api\/\S*/)?.[0];
  return route && new RegExp(`^${route.replace(/{\w+}/g, "[^/]+")}?$`).test(word);
};

const filter = () => {
  const words = input.value.toLowerCase().split(/\s+/);
  for (const call of document.querySelectorAll(".call")) {
    const text = call.querySelector("summary").textContent.toLowerCase();
    call.hidden = !words.every((word) => text.includes(word) || isPathOf(word, text));
  }
  for (const group of document.querySelectorAll("section:has(.call)")) {
    group.hidden = !group.querySelector(".call:not([hidden])");
    const link = document.querySelector(`#api-index [href="#${group.getAttribute("aria-labelledby")}"]`);
    if (link) link.hidden = group.hidden;
  }
  document.getElementById("api-no-match").hidden = !!document.querySelector(".call:not([hidden])");
};

input.addEventListener("input", filter);
// A call links to its bodies, which the filter may have hidden.
document.addEventListener("click", ({ target }) => {
  if (!target.closest('a[href^="#shape-"]')) return;
  input.value = "";
  filter();
});
filter();
