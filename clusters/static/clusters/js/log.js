// The operation log: follow, filter by level, search, and skip duplicate lines.

import { localLogTime } from "./local_times.js";

const list = document.getElementById("log");
const fold = document.getElementById("log-fold");
const template = document.getElementById("log-line");
const search = document.getElementById("log-search");
const level = document.getElementById("log-level");
const found = document.getElementById("log-found");
const follow = document.getElementById("log-follow");
const none = document.getElementById("log-empty");
const ranks = { info: 0, warn: 1, error: 2 };
const marks = window.Highlight ? new Highlight() : null;
let last = Math.max(0, ...[...list.children].map((line) => Number(line.dataset.number)));

const isFollowing = () => follow.getAttribute("aria-pressed") === "true";
const isAtEnd = () => list.scrollHeight - list.scrollTop - list.clientHeight < 8;

export const lastNumber = () => last;

function setFollowing(on) {
  follow.setAttribute("aria-pressed", String(on));
  if (on) list.scrollTop = list.scrollHeight;
}

function markWords(line, wanted) {
  const words = line.querySelector(".line-words").firstChild;
  const text = words?.data.toLowerCase() ?? "";
  for (let at = text.indexOf(wanted); at >= 0; at = text.indexOf(wanted, at + wanted.length)) {
    const range = new Range();
    range.setStart(words, at);
    range.setEnd(words, at + wanted.length);
    marks.add(range);
  }
}

function filterLine(line, wanted) {
  const fits = line.textContent.toLowerCase().includes(wanted);
  line.hidden = !fits || (ranks[line.dataset.level] ?? 0) < ranks[level.value];
  if (wanted && marks && !line.hidden) markWords(line, wanted);
}

function count(wanted) {
  const shown = list.querySelectorAll("li:not([hidden])").length;
  const isFiltered = wanted || level.value !== "info";
  found.textContent = isFiltered ? `${shown} / ${list.children.length}` : "";
  none.hidden = shown > 0 || !isFiltered;
}

function filterAll() {
  marks?.clear();
  const wanted = search.value.trim().toLowerCase();
  for (const line of list.children) filterLine(line, wanted);
  count(wanted);
  if (isFollowing()) list.scrollTop = list.scrollHeight;
}

function add(element) {
  const number = Number(element.dataset.number);
  if (number <= last) return;
  last = number;
  list.append(element);
  if (ranks[element.dataset.level] > 0) fold.open = true;
  const wanted = search.value.trim().toLowerCase();
  filterLine(element, wanted);
  if (wanted || level.value !== "info") count(wanted);
  if (isFollowing()) list.scrollTop = list.scrollHeight;
}

// Adds a line from the event stream.
export function addEvent(line) {
  const element = template.content.firstElementChild.cloneNode(true);
  element.dataset.number = line.number;
  element.dataset.level = line.level;
  element.className = `line-${ranks[line.level] === undefined ? "info" : line.level}`;
  element.querySelector("time").dateTime = line.at;
  element.querySelector("time").textContent = localLogTime(line.at);
  element.querySelector(".line-words").textContent = line.message;
  add(element);
}

// Adds lines from a polled fragment.
export function addElements(elements) {
  for (const element of elements) add(document.adoptNode(element));
}

if (marks) CSS.highlights.set("log-search", marks);
search.addEventListener("input", filterAll);
level.addEventListener("change", filterAll);
follow.addEventListener("click", () => setFollowing(!isFollowing()));
fold.addEventListener("toggle", () => setFollowing(isFollowing()));
// Only for a click: a warning that opens the log must not move the page.
fold.querySelector("summary").addEventListener("click", () => {
  requestAnimationFrame(() => fold.open && fold.scrollIntoView({ block: "nearest" }));
});
list.addEventListener("scroll", () => {
  if (isFollowing() !== isAtEnd()) follow.setAttribute("aria-pressed", String(isAtEnd()));
});
setFollowing(true);
