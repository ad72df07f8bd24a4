// Updates relative times and running durations, using the server's clock.

const messages = document.body.dataset;
const skew = Date.parse(messages.now) - Date.now() || 0;
const units = [
  [86400, messages.sayD],
  [3600, messages.sayH],
  [60, messages.sayMin],
  [1, messages.sayS],
];

function rough(seconds) {
  const [size, words] = units.find(([unit]) => seconds >= unit) ?? units.at(-1);
  return words.replace("{n}", Math.floor(seconds / size));
}

// Two units, in the server's format.
function span(seconds) {
  if (seconds < 60) return rough(seconds);
  const at = units.findIndex(([unit]) => seconds >= unit);
  const [[large, first], [small, second]] = units.slice(at);
  const rest = Math.floor((seconds % large) / small);
  const whole = first.replace("{n}", Math.floor(seconds / large));
  return rest ? `${whole} ${second.replace("{n}", rest)}` : whole;
}

function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function tick() {
  if (document.hidden) return;
  const now = Date.now() + skew;
  const since = (moment) => Math.max(0, (now - Date.parse(moment)) / 1000);
  for (const time of document.querySelectorAll("time[data-ago]")) {
    write(time, messages.sayAgo.replace("{age}", rough(since(time.dateTime))));
  }
  for (const time of document.querySelectorAll("time[data-age]")) {
    write(time, rough(since(time.dateTime)));
  }
  for (const clock of document.querySelectorAll("[data-since]")) {
    write(clock, span(since(clock.dataset.since)));
  }
}

export function updateAges() {
  setInterval(tick, 1000);
  document.addEventListener("visibilitychange", tick);
}
