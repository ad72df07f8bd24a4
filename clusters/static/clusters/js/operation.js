// The page of a running operation. Log lines arrive on the event stream, and a progress event
// reloads the steps. Without a stream, the page polls.

import { announce } from "./announce.js";
import { fetchFragment, fragmentUrl } from "./connection.js";
import { apply } from "./fragments.js";
import { hasTime } from "./local_times.js";
import { addElements, addEvent, lastNumber } from "./log.js";

const BETWEEN = 120;
const WITHOUT_STREAM = 2000;
const ANYWAY = 10000;
const TRY_AGAIN = 5000;

const root = document.querySelector("[data-operation]");
const state = document.getElementById("operation");
let stream = null;
let isFetching = false;
let isWanted = false;
let awaitedLine = 0;
let timer = 0;
let due = Infinity;

const isOver = () => "over" in state.dataset;
const hasStream = () => stream?.readyState === EventSource.OPEN;

// Never postpone a scheduled poll, or a flapping stream would prevent polling.
function schedulePoll() {
  const delay = hasStream() ? ANYWAY : WITHOUT_STREAM;
  if (isOver() || due <= Date.now() + delay) return;
  clearTimeout(timer);
  due = Date.now() + delay;
  timer = setTimeout(() => {
    due = Infinity;
    refresh();
  }, delay);
}

async function refresh() {
  isWanted = true;
  if (isFetching) return;
  isFetching = true;
  while (isWanted) {
    isWanted = false;
    const html = await fetchFragment(fragmentUrl({ after: lastNumber() }));
    if (html !== null) show(html);
    await new Promise((resolve) => setTimeout(resolve, BETWEEN));
  }
  isFetching = false;
  schedulePoll();
}

function show(html) {
  const wasOver = isOver();
  const response = apply(html);
  addElements([...response.getElementById("new-lines").children]);
  if (!isOver() || wasOver) return;
  stream?.close();
  announce(`${root.dataset.sayOver} ${state.dataset.word}`);
}

// Only a fragment tells the panel's times from users' text. Later lines wait for it too.
function receive(line) {
  if (lastNumber() >= awaitedLine && !hasTime(line.message)) return addEvent(line);
  awaitedLine = line.number;
  return refresh();
}

function listen() {
  stream = new EventSource(`${root.dataset.events}?after=${lastNumber()}`);
  stream.addEventListener("line", (event) => receive(JSON.parse(event.data)));
  stream.addEventListener("progress", refresh);
  stream.addEventListener("end", () => {
    stream.close();
    refresh();
  });
  stream.addEventListener("open", refresh);
  stream.addEventListener("error", () => {
    schedulePoll();
    if (stream.readyState === EventSource.CLOSED && !isOver()) setTimeout(listen, TRY_AGAIN);
  });
}

if (!isOver()) {
  listen();
  schedulePoll();
  document.addEventListener("visibilitychange", () => document.hidden || isOver() || refresh());
}
