// The rows of the Logs tab. Log text only ever becomes text nodes.

import { localDate, localLogTime, withLocalTimes } from "./local_times.js";

const MAX_ROWS = 2000;
const MEMBER_COLORS = 7;
const PREVIEW_LENGTH = 300;
const TONES = { warn: "line-warn", error: "line-error", fatal: "line-error" };

const root = document.getElementById("logs");
const list = document.getElementById("logs-lines");
const lines = new WeakMap();
let searchPattern = null;

function element(tag, className, ...children) {
  const created = document.createElement(tag);
  if (className) created.className = className;
  created.append(...children);
  return created;
}

// Returns the text as nodes, with the matches of the search marked.
function marked(text) {
  if (!searchPattern) return [text];
  const parts = text.split(searchPattern);
  if (parts.length > 101) return [text];
  return parts.map((part, index) => (index % 2 ? element("mark", "", part) : part));
}

function buildRow(line, members) {
  const pairs = Object.entries(line.fields).filter(([name]) => name !== "caller");
  const preview = pairs.map(([name, value]) => ` ${name}=${value}`).join("");
  const color = Math.max(members.indexOf(line.member), 0) % MEMBER_COLORS;
  const time = element("time", "", localLogTime(line.time));
  time.dateTime = line.time;
  const words = element(
    "span",
    "line-words",
    ...marked(line.message),
    line.truncated ? ` ${root.dataset.sayTruncated}` : "",
    element("span", "log-fields", ...marked(preview.slice(0, PREVIEW_LENGTH))),
  );
  words.lang = "en";
  const summary = element(
    "summary",
    "",
    time,
    element("span", `log-member log-member-${color}`, line.member),
    element("span", "log-level", line.level),
    words,
  );
  const row = element("li", TONES[line.level], element("details", "", summary));
  lines.set(row, { ...line, at: Date.parse(line.time), date: localDate(line.time) });
  return row;
}

// Copies and downloads keep UTC, like the lines in them.
function buildNotice(message, className = "") {
  const row = element("li", `log-notice ${className}`, withLocalTimes(message));
  row.dataset.message = message;
  return row;
}

// A notice with a time, such as where a log begins, is ordered like a line of its member.
function buildMark({ code, member, message, time }) {
  const row = buildNotice(message, `log-mark${code === "log_begins" ? " log-begins" : ""}`);
  lines.set(row, { member, at: Date.parse(time), date: localDate(time) });
  return row;
}

// The fields of a row are built when it is first expanded.
function addFields(details) {
  if (details.querySelector("dl")) return;
  const line = lines.get(details.parentElement);
  const pairs = [["time", line.time], ...Object.entries(line.fields)];
  const terms = pairs.flatMap(([name, value]) => [
    element("dt", "", name),
    element("dd", "", ...marked(value)),
  ]);
  details.append(element("dl", "", ...terms));
}

// The lines of a slow host belong before newer ones, but never before their member's own.
function insert(row) {
  const { at, member } = lines.get(row);
  let previous = list.lastElementChild;
  while (lines.get(previous)?.at > at && lines.get(previous).member !== member) {
    previous = previous.previousElementSibling;
  }
  if (previous) previous.after(row);
  else list.prepend(row);
}

function markDates() {
  let date = "";
  for (const row of [...list.children]) {
    const own = lines.get(row)?.date;
    if (own && own !== date) row.before(element("li", "log-date", (date = own)));
  }
}

export function addBatch(batch) {
  for (const row of list.querySelectorAll(".log-date")) row.remove();
  const marks = batch.notices.filter(({ time }) => time);
  for (const line of batch.lines.slice(-MAX_ROWS)) {
    while (marks.length && Date.parse(marks[0].time) <= Date.parse(line.time)) insert(buildMark(marks.shift()));
    insert(buildRow(line, batch.members));
  }
  for (const mark of marks) insert(buildMark(mark));
  // After the lines, so that a flood does not push its own notice out of view.
  for (const { message, time } of batch.notices) {
    if (!time) list.append(buildNotice(message));
  }
  for (let extra = list.children.length - MAX_ROWS; extra > 0; extra -= 1) {
    list.firstElementChild.remove();
  }
  markDates();
}

export function reset(search) {
  list.replaceChildren();
  const escaped = search.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
  searchPattern = search ? new RegExp(`(${escaped})`, "i") : null;
}

export function asText() {
  const rows = [...list.querySelectorAll("li:not(.log-date)")];
  const format = (line) => `${line.time} ${line.member} ${line.raw}`;
  return rows
    .map((row) => `${lines.get(row)?.raw ? format(lines.get(row)) : `# ${row.dataset.message ?? row.textContent}`}\n`)
    .join("");
}

list.addEventListener("toggle", (event) => addFields(event.target), true); // it does not bubble
