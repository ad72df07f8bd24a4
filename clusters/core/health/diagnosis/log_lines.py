"""Parser for etcd log lines: JSON since 3.5, and the text format of 3.4."""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

_SHOWN = frozenset({"level", "ts", "caller", "logger", "msg", "error", "stacktrace"})
_MAX_DETAILS_LENGTH = 300
_TIMESTAMP = re.compile(
    r"(?P<day>\d{4}-\d\d-\d\d)[T ](?P<time>\d\d:\d\d:\d\d(?:\.\d{1,3})?)"
)
_UTC = re.compile(r"(?:Z|[+-]00:?00)$")
_TEXT_FORMATS = (
    # 2026-12-18 05:30:00.123456 W | etcdserver: …
    re.compile(rf"{_TIMESTAMP.pattern}\d* (?P<level>[CEWNIDT]) \| (?P<message>.*)"),
    # raft2026/12/18 05:30:00 INFO: …, beside the old format
    re.compile(
        r"(?:raft)?(?P<day>\d{4}/\d\d/\d\d) (?P<time>\d\d:\d\d:\d\d)"
        r" (?P<level>DEBUG|INFO|WARN|WARNING|ERROR): (?P<message>.*)"
    ),
    # WARNING: 2026/12/18 05:30:00 [core] …, by the client inside etcd
    re.compile(
        r"(?P<level>INFO|WARNING|ERROR): (?P<day>\d{4}/\d\d/\d\d)"
        r" (?P<time>\d\d:\d\d:\d\d) (?P<message>.*)"
    ),
    # [WARNING] Deprecated … flag is set
    re.compile(r"\[(?P<level>INFO|WARNING|ERROR)\] (?P<message>.*)"),
    # panic: …, by Go itself
    re.compile(r"(?P<level>panic|fatal error): (?P<message>.*)"),
)
_LEVELS = {
    "C": "fatal",
    "E": "error",
    "W": "warn",
    "N": "info",
    "I": "info",
    "D": "debug",
    "T": "debug",
    "WARNING": "warn",
    "fatal error": "fatal",
}


@dataclass(frozen=True, kw_only=True, slots=True)
class LogLine:
    """A log line: time, level, message and the remaining fields in `details`.

    A line in an unknown format has only a `message`. `day` is empty if it is the same
    as on the previous line.
    """

    message: str
    raw: str
    day: str = ""
    time: str = ""
    is_utc: bool = False
    level: str = ""
    details: str = ""

    @property
    def severity(self) -> str:
        """Return the level reduced to info, warn or error."""
        if self.level in {"", "debug", "info"}:
            return "info"
        return "warn" if self.level == "warn" else "error"


def read_lines(lines: Iterable[str]) -> Iterator[LogLine]:
    """Parse the lines in order, setting `day` only where it changes."""
    day = ""
    for line in map(read_line, lines):
        yield replace(line, day="") if line.day == day else line
        day = line.day or day


def read_line(raw: str) -> LogLine:
    entry = parse_json_entry(raw)
    return _from_json(raw, entry) if entry is not None else read_text_line(raw)


def parse_json_entry(line: str) -> Mapping[str, Any] | None:
    """Return the fields of a JSON line, which may follow an engine's timestamp."""
    start = line.find("{")
    try:
        entry = json.loads(line[start:]) if start >= 0 else None
    except ValueError:
        return None
    return entry if isinstance(entry, dict) and "msg" in entry else None


def _from_json(raw: str, entry: Mapping[str, Any]) -> LogLine:
    timestamp = str(entry.get("ts", ""))
    found = _TIMESTAMP.match(timestamp)
    message = str(entry["msg"]).strip()
    if error := entry.get("error"):
        message = f"{message}: {_plain(error)}" if message else _plain(error)
    rest = " ".join(f"{k}={_plain(v)}" for k, v in entry.items() if k not in _SHOWN)
    is_long = len(rest) > _MAX_DETAILS_LENGTH
    return LogLine(
        message=message,
        raw=raw,
        day=found["day"] if found else "",
        time=found["time"] if found else "",
        is_utc=bool(_UTC.search(timestamp)),
        level=str(entry.get("level", "")),
        details=f"{rest[:_MAX_DETAILS_LENGTH]}…" if is_long else rest,
    )


def read_text_line(raw: str) -> LogLine:
    for pattern in _TEXT_FORMATS:
        if found := pattern.fullmatch(raw.strip()):
            groups = found.groupdict("")
            level = groups["level"]
            return LogLine(
                message=groups["message"],
                raw=raw,
                day=groups.get("day", "").replace("/", "-"),
                time=groups.get("time", ""),
                level=_LEVELS.get(level, level.lower()),
            )
    return LogLine(message=raw, raw=raw)


def _plain(value: object) -> str:
    if isinstance(value, str):
        return value
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
