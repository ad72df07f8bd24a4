// The vertical scale and ticks for each unit.

const HEADROOM = 1.1;
// Leaves room to name a limit that is above the scale.
const LABEL_HEADROOM = 1.25;
// A linear scale includes a limit once values reach this share of it. Before that, the
// limit would flatten the lines.
const NEAR_LIMIT = 0.25;
const LOGARITHMIC = 3;
const SMALLEST_LATENCY = 1e-5;

const powers = (base, from, to) =>
  Array.from({ length: to - from + 1 }, (_, index) => base ** (from + index));

const BINARY = powers(2, 0, 44);
const WHOLE = powers(10, 0, 9).flatMap((power) => [power, 2 * power, 5 * power]);
const TICK_SPACINGS = { bytes: BINARY, byte_rate: BINARY, count: WHOLE, number: WHOLE };

// Latencies get a logarithmic scale, which shows both 2 ms and a threshold of 500 ms.
export function verticalScale(unit, getLimits) {
  if (unit === "seconds") {
    const range = (_plot, min, max) => {
      const known = [min, max, ...getLimits()].filter((value) => value > 0 && value < Infinity);
      const lowest = Math.max(Math.min(0.001, ...known), SMALLEST_LATENCY);
      const highest = Math.max(0.005, ...known) * HEADROOM;
      return [10 ** Math.floor(Math.log10(lowest)), 10 ** Math.ceil(Math.log10(highest))];
    };
    return { distr: LOGARITHMIC, range, clamp: (_plot, _value, min) => min };
  }
  const range = (_plot, _min, max) => {
    const limit = Math.max(0, ...getLimits());
    if (max < limit * NEAR_LIMIT) return [0, (max || 1) * LABEL_HEADROOM];
    return [0, (Math.max(max, limit) || 1) * HEADROOM];
  };
  return { range };
}

export function verticalTicks(unit) {
  if (unit !== "seconds") return TICK_SPACINGS[unit] ? { incrs: TICK_SPACINGS[unit] } : {};
  return {
    splits: (_plot, _axis, min, max) =>
      powers(10, Math.round(Math.log10(min)), Math.round(Math.log10(max))),
    filter: (_plot, splits) => splits,
  };
}
