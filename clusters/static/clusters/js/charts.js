// Entry point of pages with charts: keeps them in step with the page's HTML and theme.

import { Chart } from "./chart.js";
import { readMarkers } from "./chart_markers.js";
import { fetchFragment, fragmentUrl } from "./connection.js";
import { apply } from "./fragments.js";

const charts = new Map();
const view = {
  zooms: new Map(),
  hidden: new Set(),
  markers: [],
  zoom(group, span) {
    if (span) view.zooms.set(group, span);
    else view.zooms.delete(group);
    drawAll();
  },
};

function drawAll() {
  const unchecked = document.querySelectorAll("#chart-members input:not(:checked)");
  view.hidden = new Set([...unchecked].map((box) => box.value));
  view.markers = readMarkers();
  for (const [figure, chart] of charts) {
    if (chart.box.isConnected) continue;
    chart.destroy();
    charts.delete(figure);
  }
  for (const figure of document.querySelectorAll("[data-chart]")) {
    if (!charts.has(figure)) charts.set(figure, new Chart(figure, view));
    charts.get(figure).update();
  }
  document.getElementById("reset-zoom")?.toggleAttribute("hidden", !view.zooms.size);
}

// The Metrics tab's charts lie outside the page's live part, which is polled far more often.
function refreshMetrics() {
  const root = document.getElementById("metrics");
  if (!root) return;
  let timer = 0;
  const again = () => {
    clearTimeout(timer);
    timer = setTimeout(refresh, root.dataset.refresh * 1000);
  };
  const refresh = async () => {
    clearTimeout(timer);
    if (document.hidden) return;
    const html = await fetchFragment(fragmentUrl({ part: "charts" }));
    if (html !== null) apply(html);
    again();
  };
  document.addEventListener("visibilitychange", () => document.hidden || refresh());
  again();
}

document.addEventListener("fragment-applied", ({ target }) => {
  if (target.id === "metrics" || !document.getElementById("metrics")) drawAll();
});
document.addEventListener("change", ({ target }) => target.closest("#chart-members") && drawAll());
document.addEventListener("click", ({ target }) => {
  if (target.id !== "reset-zoom") return;
  view.zooms.clear();
  drawAll();
});
new MutationObserver(drawAll).observe(document.documentElement, { attributeFilter: ["data-theme"] });
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawAll);
window.addEventListener("dppxchange", drawAll);
drawAll();
refreshMetrics();
