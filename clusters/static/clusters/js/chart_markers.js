// Marks on a plot the operations and alerts that the page lists.

const HOVER_PIXELS = 6;
const MAX_TITLES = 4;

export function readMarkers() {
  return [...document.querySelectorAll("[data-marker]")].map((row) => ({
    kind: row.dataset.marker,
    title: row.querySelector("a").textContent,
    start: Number(row.dataset.start),
    end: Number(row.dataset.end) || Infinity,
    color: getComputedStyle(row.querySelector(".marker")).color,
  }));
}

// Returns the visible markers with their left and right edges, in CSS pixels.
function place(plot, markers) {
  const { min, max } = plot.scales.x;
  return markers
    .filter(({ start, end }) => start <= max && end >= min)
    .map((marker) => ({
      ...marker,
      left: plot.valToPos(Math.max(marker.start, min), "x"),
      right: plot.valToPos(Math.min(marker.end, max), "x"),
    }));
}

// Operations get a triangle above the plot and alerts a bar, so color is not the only cue.
export function drawMarkers(plot, markers) {
  const { ctx, bbox } = plot;
  const ratio = uPlot.pxRatio;
  const height = bbox.height / ratio;
  ctx.save();
  ctx.translate(bbox.left, bbox.top);
  ctx.scale(ratio, ratio);
  for (const { kind, color, left, right } of place(plot, markers)) {
    ctx.fillStyle = color;
    if (kind === "routine") {
      ctx.fillRect(left - 1, -4, 2, 4);
      continue;
    }
    if (kind === "operation") {
      ctx.fill(new Path2D(`M${left - 4} -7h8l-4 7z`));
    } else {
      ctx.fillRect(left, -12, Math.max(right - left, 4), 4);
    }
    ctx.globalAlpha = 0.55;
    ctx.fillRect(left - 0.5, 0, 1, height);
    ctx.globalAlpha = 0.07;
    ctx.fillRect(left, 0, right - left, height);
    ctx.globalAlpha = 1;
  }
  ctx.restore();
}

export function titlesAtCursor(plot, markers) {
  const at = plot.cursor.left;
  const titles = place(plot, markers)
    .filter(({ left, right }) => left - HOVER_PIXELS <= at && at <= right + HOVER_PIXELS)
    .map(({ title }) => title);
  return [...new Set(titles)].slice(0, MAX_TITLES);
}
