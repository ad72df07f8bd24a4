"""Parse maintenance windows and the thresholds of automatic defragmentation."""

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from clusters.core.errors import Problem, SpecError, field_error
from clusters.core.quantities import normalize, parse_integer, parse_size
from clusters.core.text import say

_DAY_NAMES = (
    "monday",
    "tuesday",
    "wednesday",
    "thursday",
    "friday",
    "saturday",
    "sunday",
)
DAYS = tuple(name[:3] for name in _DAY_NAMES)
DEFAULT_PERCENT, DEFAULT_MIN_BYTES = 45, 100 * 1024**2
MAX_PERCENT = 95
MAX_MIN_BYTES = 2**50
MAX_REPLACE_AFTER_MINUTES = 1440
MAX_FREE_SPACE_DAYS = 365
_MAX_OFFSET_MINUTES = 14 * 60
_DASH = re.compile(" ?[-\u2010-\u2015\u2212~] ?")
_TIME = re.compile(r"([01]?[0-9]|2[0-3]|24(?!:?[0-9]?[1-9]))(?::([0-5][0-9]))?(?::00)?")
_OFFSET = re.compile(r"(?:utc|gmt)?([+-])([0-9]{1,2})(?::?([0-5][0-9]))?")
_INVALID_DAYS = say("Use days such as sat, sun or mon-fri.")


@dataclass(frozen=True, kw_only=True, slots=True)
class Window:
    """A weekly window in its one spelling, so that equal windows compare equal."""

    days: tuple[str, ...]
    start: str
    end: str
    time_zone: str


def parse_window(
    *,
    start: str,
    end: str,
    days: Sequence[str] = (),
    time_zone: str = "UTC",
    zones: Collection[str],
) -> Window:
    """Return the window, or raise SpecError. `zones` are the known zones' names."""
    problems: list[Problem] = []
    with _collecting(problems):
        numbers = _parse_days(days)
    with _collecting(problems):
        opens = _parse_time(start, "start")
    with _collecting(problems):
        closes = _parse_time(end, "end")
    with _collecting(problems):
        zone = _parse_zone(time_zone, zones)
    if problems:
        raise SpecError(problems)
    if opens == "24:00":  # the end of each given day
        numbers = {(number + 1) % len(DAYS) for number in numbers}
    return Window(
        days=tuple(DAYS[number] for number in sorted(numbers)),
        start=opens.replace("24:", "00:"),
        end=closes.replace("24:", "00:"),
        time_zone=zone,
    )


def split_range(text: str) -> tuple[str, str]:
    """Return both ends of a range such as `22:00-04:00`, written with any dash."""
    first, _, last = _DASH.sub("-", normalize(text)).partition("-")
    return first, last


def parse_offset(zone: str) -> int | None:
    """Return the minutes east of UTC of a zone such as `UTC+8` or `-03:30`."""
    text = _DASH.sub("-", normalize(zone)).lower().replace(" ", "")
    if not (found := _OFFSET.fullmatch(text)):
        return None
    minutes = int(found[2]) * 60 + int(found[3] or 0)
    if minutes > _MAX_OFFSET_MINUTES:
        return None
    return -minutes if found[1] == "-" else minutes


def describe_zone(zone: str) -> str:
    """Add the offset to a name such as `Etc/GMT+8`, whose sign is the opposite."""
    minutes = parse_offset(zone[4:]) if zone.startswith("Etc/") else None
    return f"{zone} ({_format_offset(-minutes)})" if minutes else zone


def parse_thresholds(percent: int | str | None, min_size: str) -> dict[str, int]:
    """Return those that are given, or raise SpecError with the problems of both."""
    values: dict[str, int] = {}
    problems: list[Problem] = []
    if percent is not None:
        with _collecting(problems):
            values["percent"] = parse_percent(percent)
    if min_size:
        with _collecting(problems):
            values["min_bytes"] = parse_min_size(min_size)
    if problems:
        raise SpecError(problems)
    return values


def parse_percent(value: int | str) -> int:
    """Return the unused share at which to defragment, or raise SpecError."""
    percent = parse_integer(normalize(str(value)).removesuffix("%"))
    if percent is None or not 1 <= percent <= MAX_PERCENT:
        text = say("Use a number from {low} to {high}.", low=1, high=MAX_PERCENT)
        raise field_error("percent", "out_of_range", text)
    return percent


def parse_min_size(text: str) -> int:
    """Return the bytes of the smallest database to defragment, or raise SpecError."""
    size = parse_size(text)
    if size is None or size > MAX_MIN_BYTES:
        raise field_error("min_size", "invalid", say("Use a size such as 100MB."))
    return size


@contextmanager
def _collecting(problems: list[Problem]) -> Iterator[None]:
    try:
        yield
    except SpecError as error:
        problems += error.problems


def _parse_days(texts: Sequence[str]) -> set[int]:
    """Accept `sat`, `Saturday` and ranges such as `fri-mon`; none means every day."""
    text = _DASH.sub("-", normalize(",".join(texts)).lower())
    chosen: set[int] = set()
    for word in filter(None, re.split("[, ]+", text)):
        first, dash, last = word.partition("-")
        start, end = _parse_day(first), _parse_day(last if dash else first)
        chosen |= {
            (start + n) % len(DAYS) for n in range((end - start) % len(DAYS) + 1)
        }
    if text and not chosen:
        raise field_error("days", "invalid", _INVALID_DAYS)
    return chosen or set(range(len(DAYS)))


def _parse_day(word: str) -> int:
    for number, name in enumerate(_DAY_NAMES):
        if name.startswith(word) and word.startswith(name[:2]):
            return number
    raise field_error("days", "invalid", _INVALID_DAYS)


def _parse_time(text: str, field: str) -> str:
    if not (found := _TIME.fullmatch(normalize(text))):
        raise field_error(field, "invalid", say("Use a time such as 02:00 or 22:30."))
    return f"{found[1]:0>2}:{found[2] or '00'}"


def _parse_zone(text: str, zones: Collection[str]) -> str:
    wanted = normalize(text).lower().replace(" ", "_") or "utc"
    if zone := next((name for name in zones if name.lower() == wanted), None):
        return zone
    if (minutes := parse_offset(text)) is None:
        message = say("Use a time zone such as Europe/Berlin, UTC or UTC+8.")
        raise field_error("time_zone", "invalid", message)
    return _format_offset(minutes)


def _format_offset(minutes: int) -> str:
    hours, rest = divmod(abs(minutes), 60)
    offset = f"{'-' if minutes < 0 else '+'}{hours}{f':{rest:02}' if rest else ''}"
    return f"UTC{offset}" if minutes else "UTC"
