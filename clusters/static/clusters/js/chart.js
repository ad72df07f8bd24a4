// Draws one <figure data-chart> with uPlot. Colors and dashes come from the figure's swatches,
// so the style sheet is their only source.

import { formatMoment, formatTick, valueFormat } from "./chart_formats.js";
import { drawMarkers, titlesAtCursor } from "./chart_markers.js";
import { verticalScale, verticalTicks } from "./chart_scales.js";

// A shorter piece of a line could be invisible, so its points are drawn.
const MIN_LINE_PIXELS = 6;
const MIN_DRAG_PIXELS = 5;

function penOf(swatch) {
  const { stroke, strokeDasharray } = getComputedStyle(swatch);
  const dash = (strokeDasharray.match(/[\d.]+/g) ?? []).map((length) => length * uPlot.pxRatio);
  return { stroke, dash };
}

function pointsOfShortLines(plot, index) {
  const [times, values] = [plot.data[0], plot.data[index]];
  const x = (at) => plot.valToPos(times[at], "x");
  const points = [];
  let first = 0;
  for (let at = 0; at <= values.length; at++) {
    if (at < values.length && values[at] !== null) continue;
    if (at > first && x(at - 1) - x(first) < MIN_LINE_PIXELS) points.push(first, at - 1);
    first = at + 1;
  }
  const { min, max } = plot.scales.x;
  const visible = points.filter((at) => times[at] >= min && times[at] <= max);
  return visible.length ? visible : null;
}

export class Chart {
  // `view` has the state that outlasts a chart: `zooms` by group, `hidden` names, `markers`,
  // and the callback `zoom(group, span)`.
  constructor(figure, view) {
    this.figure = figure;
    this.view = view;
    this.box = figure.querySelector(".chart-plot");
    this.tip = Object.assign(document.createElement("div"), { className: "chart-tip" });
    this.resizes = new ResizeObserver(() => this.plot?.setSize(this.size()));
    this.resizes.observe(this.box);
  }

  size() {
    return { width: this.box.clientWidth, height: this.box.clientHeight };
  }

  // Shows the figure's current data. Only other lines or colors need a new plot.
  update() {
    this.data = JSON.parse(this.figure.dataset.chart);
    const { times, lines } = this.data;
    const columns = [times, ...lines.map(({ values }) => values)];
    const pens = (selector) => [...this.figure.querySelectorAll(selector)].map(penOf);
    const { color, borderTopColor, fontFamily } = getComputedStyle(this.box);
    const look = {
      lines: pens("tbody .swatch").map((pen, at) => ({
        ...pen,
        show: !this.view.hidden.has(lines[at].name),
      })),
      limits: pens(".chart-limit .swatch"),
      axis: { stroke: color, font: `11px ${fontFamily}`, grid: { stroke: borderTopColor, width: 1 } },
    };
    if (JSON.stringify(look) === this.look) {
      this.plot.setData(columns);
      return;
    }
    this.look = JSON.stringify(look);
    this.plot?.destroy();
    this.plot = new uPlot(this.options(look), columns, this.box);
    this.plot.over.append(this.tip);
    this.plot.over.addEventListener("dblclick", () => this.view.zoom(this.data.group, null));
    this.showCursor(this.plot);
  }

  destroy() {
    this.resizes.disconnect();
    this.plot.destroy();
  }

  options(look) {
    const { unit, group } = this.data;
    const tick = valueFormat(unit, this.figure.dataset.sayRate, { isTick: true });
    const axis = { ...look.axis, ticks: { show: false } };
    const size = ["byte_rate", "number"].includes(unit) ? 76 : 62; // their labels are longer
    return {
      ...this.size(),
      padding: [14, 16, 0, 0],
      legend: { show: false },
      cursor: {
        y: false,
        drag: { setScale: false, dist: MIN_DRAG_PIXELS },
        bind: { dblclick: () => null },
        sync: { key: group, filters: { pub: (type) => type === "mousemove" } },
      },
      scales: {
        x: { range: () => this.view.zooms.get(group) ?? this.data.span },
        y: verticalScale(unit, () => this.data.limits.map(({ value }) => value)),
      },
      axes: [
        {
          ...axis,
          size: 24,
          space: 64,
          values: (_plot, times, _axis, _space, step) => times.map((at) => formatTick(at, step)),
        },
        { ...axis, ...verticalTicks(unit), size, space: 24, values: (_plot, at) => at.map(tick) },
      ],
      series: [
        {},
        ...look.lines.map((pen) => ({
          ...pen,
          width: 1.5,
          points: { show: false, filter: pointsOfShortLines, size: 5, fill: pen.stroke },
        })),
      ],
      hooks: {
        drawAxes: [(plot) => drawMarkers(plot, this.view.markers)],
        draw: [(plot) => this.drawLimits(plot, look.limits)],
        setCursor: [(plot) => this.showCursor(plot)],
        setSelect: [(plot) => this.zoomToSelection(plot)],
      },
    };
  }

  drawLimits(plot, pens) {
    const { ctx, bbox } = plot;
    const { times, limits } = this.data;
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
    ctx.clip();
    ctx.lineWidth = 1.25 * uPlot.pxRatio;
    limits.forEach(({ value, values }, index) => {
      const levels = values ?? [value];
      const y = (level) => plot.valToPos(level, "y", true);
      ctx.beginPath();
      ctx.moveTo(bbox.left, y(levels[0]));
      levels.forEach((level, at) => {
        if (!at || level === levels[at - 1]) return;
        const x = Math.max(plot.valToPos(times[at], "x", true), bbox.left - ctx.lineWidth);
        ctx.lineTo(x, y(levels[at - 1]));
        ctx.lineTo(x, y(level));
      });
      ctx.lineTo(bbox.left + bbox.width, y(levels.at(-1)));
      ctx.strokeStyle = pens[index].stroke;
      ctx.setLineDash(pens[index].dash);
      ctx.stroke();
    });
    // The first limit is the highest. If it is above the scale, say so.
    if (limits[0]?.value > plot.scales.y.max) {
      ctx.font = `${11 * uPlot.pxRatio}px ${getComputedStyle(this.box).fontFamily}`;
      Object.assign(ctx, { fillStyle: pens[0].stroke, textAlign: "left", textBaseline: "top" });
      ctx.fillText(`↑ ${limits[0].label}`, bbox.left + 4, bbox.top + 1);
    }
    ctx.restore();
  }

  // Replaces the legend's latest values with those at the cursor.
  showCursor(plot) {
    const { idx, left } = plot.cursor;
    const { times, lines, unit } = this.data;
    const isOver = left >= 0 && times[idx] !== undefined;
    const format = valueFormat(unit, this.figure.dataset.sayRate);
    const texts = isOver
      ? [formatMoment(times[idx]), ...lines.map(({ values }) => format(values[idx]))]
      : [];
    this.figure.querySelectorAll(".at-cursor").forEach((cell, at) => {
      cell.textContent = texts[at] ?? "";
    });
    const isHovered = isOver && plot.over.matches(":hover");
    this.tip.textContent = isHovered ? titlesAtCursor(plot, this.view.markers).join("\n") : "";
    this.tip.classList.toggle("at-left", left > plot.over.clientWidth / 2);
  }

  zoomToSelection(plot) {
    const { left, width } = plot.select;
    if (width < MIN_DRAG_PIXELS) return;
    const [start, end] = [left, left + width].map((x) => plot.posToVal(x, "x"));
    plot.setSelect({ left: 0, width: 0 }, false);
    // Show at least two steps, or there may be no point to draw.
    const [first, second = first] = this.data.times;
    const missing = Math.max(2 * (second - first) - (end - start), 0) / 2;
    this.view.zoom(this.data.group, [start - missing, end + missing]);
  }
}
