// Formats values and times in the page's language and the browser's time zone.

const language = document.documentElement.lang;
const DAY = 86400;
const BYTE_UNITS = ["B", "KB", "MB", "GB", "TB"];

const decimals = [0, 1, 2].map(
  (maximumFractionDigits) => new Intl.NumberFormat(language, { maximumFractionDigits }),
);
const oneDecimal = new Intl.NumberFormat(language, {
  minimumFractionDigits: 1,
  maximumFractionDigits: 1,
});
// Ticks can be closer together than the precision of other values.
const exact = new Intl.NumberFormat(language, { maximumSignificantDigits: 4 });

const timeFormat = (options) => new Intl.DateTimeFormat(language, { hourCycle: "h23", ...options });
const monthDay = { month: "short", day: "numeric" };
const hourMinute = { hour: "2-digit", minute: "2-digit" };
const dates = timeFormat(monthDay);
const minutes = timeFormat(hourMinute);
const seconds = timeFormat({ ...hourMinute, second: "2-digit" });
const moments = timeFormat({ ...monthDay, ...hourMinute, second: "2-digit" });

const rounded = (value) => decimals[value < 10 ? 2 : value < 100 ? 1 : 0].format(value);

// Returns a function that formats a value of this unit; `rate` is a message such as "{n}/s".
export function valueFormat(unit, rate, { isTick = false } = {}) {
  const number = isTick ? exact.format : rounded;
  const bytes = (value) => {
    const power = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), BYTE_UNITS.length - 1);
    const digits = isTick || !power ? exact : oneDecimal;
    return `${digits.format(value / 1024 ** power)}\u00a0${BYTE_UNITS[power]}`;
  };
  const format = {
    bytes,
    seconds: (value) => `${number(value * 1000)}\u00a0ms`,
    rate: (value) => rate.replace("{n}", number(value)),
    byte_rate: (value) => rate.replace("{n}", bytes(value)),
    count: number,
    number,
  }[unit];
  return (value) => (value === null || value === undefined ? "–" : format(value));
}

export function formatTick(time, spacing) {
  const isMidnight = new Date(time * 1000).setHours(0, 0, 0, 0) === time * 1000;
  if (spacing >= DAY || isMidnight) return dates.format(time * 1000);
  return (spacing < 60 ? seconds : minutes).format(time * 1000);
}

export const formatMoment = (time) => moments.format(time * 1000);
