// Shows times in the browser's time zone. The server writes and reads them in UTC.

const MINUTE = 60000;
const TIME = String.raw`(\d{4}-\d\d-\d\d) (\d\d:\d\d(?::\d\d)?)`;
const ZONE = String.raw` UTC(?![+-]\d)`;
// In a range, only the end has the zone.
const UTC_TIME = new RegExp(String.raw`${TIME}(?:${ZONE}|(?=\D{1,6}${TIME}${ZONE}))`, "g");
// Messages have their times in plain text. Users' text is in child elements.
const TIMED = "[data-local-time], .notice p, .notice strong, .wrong span, .points li";

// The date and time on a local clock, such as 2030-01-31T18:00:00.
const localClock = (moment, length = 19) =>
  new Date(moment - moment.getTimezoneOffset() * MINUTE).toISOString().slice(0, length);

// The time of a log line, such as 18:00:00.000.
export const localLogTime = (time) => localClock(new Date(time), 23).slice(11);

// Such as 2030-01-31 UTC+8.
export const localDate = (time) => `${localClock(new Date(time), 10)} ${zoneAt(new Date(time))}`;

// Such as UTC, UTC+8 or UTC-3:30. Daylight saving time makes it depend on the moment.
function zoneAt(moment) {
  const offset = -moment.getTimezoneOffset();
  if (!offset) return "UTC";
  const [hours, minutes] = [Math.floor(Math.abs(offset) / 60), Math.abs(offset) % 60];
  return `UTC${offset < 0 ? "-" : "+"}${hours}${minutes ? `:${minutes}` : ""}`;
}

function toLocal(_match, day, time) {
  const moment = new Date(`${day}T${time}Z`);
  const [localDay, localTime] = localClock(moment).split("T");
  return `${localDay} ${localTime.slice(0, time.length)} ${zoneAt(moment)}`;
}

export const withLocalTimes = (message) => message.replace(UTC_TIME, toLocal);

// Converts HTML from the server. Call it once for each document, before any morph.
export function showLocalTimes(root) {
  for (const element of root.querySelectorAll(TIMED)) {
    for (const node of element.childNodes) {
      if (node.nodeType === Node.TEXT_NODE) node.data = withLocalTimes(node.data);
    }
  }
  for (const time of root.querySelectorAll("time[data-log-time]")) {
    time.textContent = localLogTime(time.dateTime);
  }
  for (const label of root.querySelectorAll("[data-local-zone]")) {
    const moment = new Date(label.dataset.localZone || Date.now());
    label.textContent = label.textContent.replace("UTC", zoneAt(moment));
  }
}

export function enterLocalTimes() {
  for (const input of document.querySelectorAll("[data-browser-zone]")) {
    input.defaultValue = Intl.DateTimeFormat().resolvedOptions().timeZone ?? zoneAt(new Date());
  }
  for (const input of document.querySelectorAll("[data-zone-input]")) {
    input.form.addEventListener("formdata", ({ formData }) => {
      const typed = new Date((formData.get("at") ?? formData.get("since")).trim().replace(" ", "T"));
      formData.set(input.name, zoneAt(Number.isNaN(typed.getTime()) ? new Date() : typed));
    });
  }
  for (const input of document.querySelectorAll("input[type=datetime-local]")) {
    // Only the default changes, so a value that the browser restored is not converted twice.
    if (input.defaultValue) input.defaultValue = localClock(new Date(`${input.defaultValue}Z`));
    input.form.addEventListener("formdata", ({ formData }) => {
      if (input.value) formData.set(input.name, new Date(input.value).toISOString());
    });
  }
}
