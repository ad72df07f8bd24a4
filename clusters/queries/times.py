"""Parse a time as people type it, and as logs and tools print it.

dateutil's parser does not fit: it guesses the order of day and month, ignores a wrong
weekday, and reads UTC+8 as eight hours west.
"""

import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, timezone, tzinfo
from decimal import Decimal
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from clusters.core.quantities import (
    SECOND,
    normalize,
    parse_duration,
    parse_integer,
    unquote,
)
from clusters.core.text import Text, quote, say

MAX_LENGTH = 2000

_DAY, _MINUTE, _SECOND = timedelta(days=1), timedelta(minutes=1), timedelta(seconds=1)
_EXACT = timedelta.resolution
_NOON = 12
# A date without a year may be this far on the unexpected side of today.
_YEAR_MARGIN = timedelta(days=31)
_MONTHS = (
    *("january", "february", "march", "april", "may", "june", "july", "august"),
    *("september", "october", "november", "december"),
)
_WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
_CHINESE_WEEKDAYS = "一二三四五六日"
_ZONES = {
    "WET": "+0",
    "WEST": "+1",
    "CET": "+1",
    "CEST": "+2",
    "EET": "+2",
    "EEST": "+3",
    "SAST": "+2",
    "MSK": "+3",
    "WIB": "+7",
    "HKT": "+8",
    "SGT": "+8",
    "AWST": "+8",
    "JST": "+9",
    "KST": "+9",
    "AEST": "+10",
    "AEDT": "+11",
    "NZST": "+12",
    "NZDT": "+13",
    "EDT": "-4",
    "EST": "-5",
    "MDT": "-6",
    "MST": "-7",
    "PDT": "-7",
}
_AMBIGUOUS_ZONES = {
    "AST": "-04:00, +03:00",
    "BST": "+01:00, +06:00",
    "CDT": "-05:00, -04:00",
    "CST": "+08:00, -06:00, -05:00",
    "IST": "+05:30, +02:00, +01:00",
    "PST": "-08:00, +08:00",
}

# Patterns are compiled on first use, since most commands parse no time.
_FLAGS = re.ASCII | re.IGNORECASE
_WRAPPERS = (
    r'(?:\{.*?)??"(?:ts|time|@?timestamp)" ?: ?(?:"([^"]+)"|([\d.e+]+))(?: ?[,}].*)?',
    r'(?:ts|time)=(?:"([^"]+)"|(\S+))(?: \w+=.*)?',
    r"\[([^\]]+)\](?: ?\[[a-z]+\] .*)?",
    # Whole lines of `etcdpanel logs`, and of PostgreSQL or Patroni
    r"(\S+\.\d{3}Z) \S+ (?:DEBUG|INFO|WARN|ERROR|FATAL|-) .*",
    (
        r"([\d-]{10} [\d:.,]{8,}(?: [\w:+-]+)??)"
        r" (?:\[\d[\d-]*\]:?|(?:DEBUG|INFO|LOG|WARNING|ERROR|FATAL|CRITICAL):) .*"
    ),
    r"[(<【](.+)[)>】]",
)
_MONTH = rf"(?P<month>{'|'.join(f'{m}|{m[:3]}' for m in _MONTHS)}|sept)\.?"
_WEEKDAY = (
    rf"\b({'|'.join(_WEEKDAYS)})(?:(?:s|nes|rs|ur)?day)?\b,? ?"
    rf"|(?:星期|周)([{_CHINESE_WEEKDAYS}]) ?"
)
_DATES = (
    r"(?P<year>\d{4})[-/.](?P<month>\d\d?)[-/.](?P<day>\d\d?)",
    r"(?:(?P<year>\d{4}) ?年 ?)?(?P<month>\d\d?) ?月 ?(?P<day>\d\d?)(?: ?[日号])?",
    r"(?P<first>\d\d?)[-/.](?P<second>\d\d?)[-/.](?P<year>\d{4})",
    rf"(?P<year>\d{{4}})[-/ ]{_MONTH}[-/ ](?P<day>\d\d?)",
    rf"(?P<day>\d\d?)[-/ ]{_MONTH}(?:[-/ ](?P<year>\d{{4}}))?",
    rf"{_MONTH} (?P<day>\d\d?)(?:st|nd|rd|th)?(?:,? (?P<year>\d{{4}}))?",
    r"[IWEF](?P<year>\d{4})?(?P<month>\d\d)(?P<day>\d\d)",  # klog
    r"(?P<relative>today|yesterday|今天|昨天)(?=.)",
)
_AFTER_DATE = r"(?!\d)(?: (?:at|@|-) |, |[T:_ ])?"
_CLOCK = (
    r"(?P<half_before>[上下]午)? ?(?P<hour>\d\d?)[:时点](?P<minute>\d\d)"
    r"(?:[:分](?P<seconds>\d\d)(?:[.,](?P<fraction>\d+))?秒?|分)?"
    r"(?: ?(?P<half>[AP]M)\b)?"
)
_OFFSET = r"(?:UTC?|GMT|Z)? ?(?:([+-])(\d\d?)(?::?([0-5]\d))?)?"
_NAMED_ZONE = "|".join(("UTC?", "GMT", "Z", *_ZONES, *_AMBIGUOUS_ZONES))
_AFTER_CLOCK = (
    r"(?: (?P<year_before>\d{4})\b)? ?"
    # Go, mail headers and JavaScript add the zone's name to its offset.
    r"(?:(?P<offset>(?:UTC|GMT|Z)? ?[+-]\d\d?(?::?\d\d)?(?!\d))"
    r"(?: (?-i:[A-Z]{3,5})\b| [+-]\d+(?= m=|$)| \([^)]*\)|\[[\w/]+\])?"
    rf"|\(?(?P<zone>[a-z]+/[\w/+-]+|{_NAMED_ZONE})\b\)?)?"
    r"(?: (?P<year_after>\d{4})\b)?(?: m=[+-][\d.]+)?"
)
# fromisoformat reads 14.30 as 14:00:00.3, and the offset of a date as its time of day.
_ISO_CLOCK = r"\d\d(?::?\d\d(?::?\d\d(?:[.,]\d+)?)?)?"
_ISO = (
    r"(\d{4}-?(?:\d\d-?\d\d|W\d\d(?:-?\d)?))(?!-\d\d(?::?\d\d)?$)"
    rf"(?:[^+\d]({_ISO_CLOCK}) ?(?:Z|[+-]{_ISO_CLOCK})?)?"
)


class TimeError(Exception):
    """Text is not one time. Without a `reason`, it does not resemble one."""

    def __init__(self, reason: Text | None = None, code: str = "time_invalid") -> None:
        super().__init__(reason)
        self.reason, self.code = reason, code


@dataclass(frozen=True, slots=True)
class WrittenTime:
    """A time in the zone that it was written in, and the smallest unit it names."""

    local: datetime
    unit: timedelta = _EXACT
    has_date: bool = True

    @property
    def start(self) -> datetime:
        return self.local.astimezone(UTC)

    @property
    def end(self) -> datetime:
        """Return the last microsecond of its day, minute or second."""
        return self.start + (self.unit - _EXACT)

    @property
    def is_whole_day(self) -> bool:
        return self.unit == _DAY


def read_time(
    text: str, now: datetime, zone: str = "UTC", *, is_upcoming: bool = False
) -> WrittenTime:
    """Return the one time that the text means, or raise TimeError.

    `zone` applies if the text has none; if it is empty, a time of day needs its own.
    An upcoming time needs a date, which without a year is the next one, not the last.
    """
    if len(text) > MAX_LENGTH:
        raise TimeError(say("At most {most} characters.", most=MAX_LENGTH))
    text = _unwrap(text)
    try:
        written = (
            read_unix_time(text, now)
            or (None if is_upcoming else _read_age(text, now))
            or _read_iso(text, zone)
            or _read_parts(text, now, zone, is_upcoming=is_upcoming)
        )
        _ = written.end  # overflows at the ends of the calendar
    except (ValueError, OverflowError) as error:
        reason = say(
            "The date, time or offset in “{time}” does not exist.", time=quote(text, 80)
        )
        raise TimeError(reason) from error
    if is_upcoming and not written.has_date:
        raise TimeError
    return written


def read_unix_time(text: str, now: datetime) -> WrittenTime | None:
    """Read seconds, or their thousandths down to nanoseconds, since 1970.

    A number that means a time before 2001, or years from now, is something else.
    """
    pattern = r"@?([1-9]\d{9}(?:\.\d{1,9}|(?:\d{3}){0,3})|[1-9]\.\d{1,18}e\+?0?9)"
    if not (found := re.fullmatch(pattern, unquote(text), _FLAGS)):
        return None
    number = Decimal(found[1])
    microseconds = int(number.scaleb(15 - number.adjusted()))
    moment = datetime.fromtimestamp(0, UTC) + timedelta(microseconds=microseconds)
    if moment.year > now.year + 2:
        return None
    return WrittenTime(moment, _EXACT if moment.microsecond else _SECOND)


def _unwrap(text: str) -> str:
    text = normalize(text).replace("\N{MINUS SIGN}", "-").rstrip(",;")
    text = unquote(text)
    if found := re.fullmatch(r"北京时间[ :]*(.+)|(.+?) ?\(?北京时间\)?", text):
        return f"{found[1] or found[2]} UTC+8"
    for pattern in _WRAPPERS:
        if found := re.fullmatch(pattern, text, _FLAGS):
            return unquote("".join(found.groups("")))
    return text


def _read_age(text: str, now: datetime) -> WrittenTime | None:
    age = re.sub(r"^(?:now)?-| ?(?:ago|前)$", "", text, flags=_FLAGS)
    # A bare number may be meant as a revision or a time of day.
    seconds = parse_duration(age, SECOND) if parse_integer(age) is None else None
    return None if seconds is None else WrittenTime(now - timedelta(seconds=seconds))


def _read_iso(text: str, zone: str) -> WrittenTime | None:
    """Read ISO 8601, including its compact forms and week dates."""
    bare = text.upper().removesuffix("UTC").strip()
    if not (found := re.fullmatch(_ISO, bare, _FLAGS)):
        return None
    try:
        moment = datetime.fromisoformat(bare)
    except ValueError:
        return None
    unit = _DAY
    if found[2]:
        unit = _SECOND if re.match(r"\d\d:?\d\d:?\d\d", found[2]) else _MINUTE
    if bare != text.upper() or not (zone or found[2]):
        zone = "UTC"
    moment = moment.replace(tzinfo=moment.tzinfo or _read_zone(zone, text))
    return WrittenTime(moment, _EXACT if moment.microsecond else unit)


def _read_parts(
    text: str, now: datetime, zone: str, *, is_upcoming: bool
) -> WrittenTime:
    parts = _split(text)
    zone = parts.get("offset") or parts.get("zone") or zone
    offset = _read_zone(zone if "hour" in parts else zone or "UTC", text)
    day = _read_date(parts, now.astimezone(offset).date(), is_upcoming=is_upcoming)
    _check_weekday(text, day)
    clock, unit = _read_clock(parts)
    moment = datetime.combine(day, clock, offset)
    if moment.utcoffset() != moment.replace(fold=1).utcoffset():
        reason = say(
            "Clocks in {zone} skip or repeat this time. Give an offset such as +01:00 "
            "instead of the zone.",
            zone=zone,
        )
        raise TimeError(reason, "time_without_zone")
    has_date = not parts.keys().isdisjoint({"day", "first", "relative"})
    return WrittenTime(moment, unit, has_date)


def _split(text: str) -> dict[str, str]:
    """Return the named parts. Nothing may remain, since it could change the time."""
    rest = re.sub(_WEEKDAY, "", text, count=1, flags=_FLAGS).strip()
    if re.match(r"\d\d?[-/.](?:\d\d?|[a-z]{3})[-/.]\d\d\b", rest, _FLAGS):
        raise TimeError(say("Write the year first, with four digits: 2030-01-31."))
    parts: dict[str, str] = {}
    for choices in ([d + _AFTER_DATE for d in _DATES], [_CLOCK + _AFTER_CLOCK]):
        matches = (re.match(pattern, rest, _FLAGS) for pattern in choices)
        if found := next(filter(None, matches), None):
            parts |= {name: part for name, part in found.groupdict().items() if part}
            rest = rest[found.end() :].strip()
    if not parts:
        raise TimeError
    # `date` prints the year last. In a klog line, that number is the process ID.
    takes_year = parts.get("month", "").isalpha()
    for year in filter(None, map(parts.get, ("year_before", "year_after"))):
        if takes_year and "year" not in parts and year.startswith(("19", "20")):
            parts["year"] = year
        else:
            rest = f"{year} {rest}".strip()
    if rest:
        reason = say(
            "“{rest}” is not understood. Give only the date, the time, and a zone such "
            "as UTC or +08:00.",
            rest=quote(rest, 40),
        )
        raise TimeError(reason)
    return parts


def _read_date(parts: dict[str, str], today: date, *, is_upcoming: bool) -> date:
    if "first" in parts:
        return _read_either_order(*(int(parts[n]) for n in ("year", "first", "second")))
    if "day" not in parts:
        is_yesterday = parts.get("relative", "").lower() in {"yesterday", "昨天"}
        return today - _DAY if is_yesterday else today
    name, day = parts["month"].lower()[:3], int(parts["day"])
    month = int(name) if name.isdigit() else [m[:3] for m in _MONTHS].index(name) + 1
    if "year" in parts:
        return date(int(parts["year"]), month, day)
    if is_upcoming:
        first = today - _YEAR_MARGIN
        return date(first.year + ((month, day) < (first.month, first.day)), month, day)
    last = today + _YEAR_MARGIN
    return date(last.year - ((month, day) > (last.month, last.day)), month, day)


def _read_either_order(year: int, first: int, second: int) -> date:
    low, high = sorted((first, second))
    if low != high and high <= len(_MONTHS):
        reason = say(
            "The order of day and month is ambiguous. Write {one} or {other}.",
            one=str(date(year, low, high)),
            other=str(date(year, high, low)),
        )
        raise TimeError(reason)
    return date(year, low, high)


def _check_weekday(text: str, day: date) -> None:
    found = re.search(_WEEKDAY, text, _FLAGS)
    names = _WEEKDAYS[day.weekday()], _CHINESE_WEEKDAYS[day.weekday()]
    if found and (found[1] or found[2]).lower() not in names:
        reason = say(
            "The weekday “{weekday}” does not match {date}. Correct the date, or "
            "remove the weekday.",
            weekday=found[0].strip(", "),
            date=str(day),
        )
        raise TimeError(reason)


def _read_clock(parts: dict[str, str]) -> tuple[time, timedelta]:
    if "hour" not in parts:
        return time.min, _DAY
    hour = int(parts["hour"])
    if hour == _NOON and parts.get("half_before") == "上午":
        reason = say("This may mean noon or midnight. Use the 24-hour clock.")
        raise TimeError(reason)
    if half := parts.get("half") or parts.get("half_before"):
        if half.upper() in {"PM", "下午"}:
            hour += _NOON if hour < _NOON else 0
        elif hour > _NOON:
            raise ValueError(half)
        else:
            hour %= _NOON
    fraction = int(parts.get("fraction", "")[:6].ljust(6, "0"))
    clock = time(hour, int(parts["minute"]), int(parts.get("seconds", 0)), fraction)
    unit = _SECOND if "seconds" in parts else _MINUTE
    return clock, _EXACT if fraction else unit


def _read_zone(name: str, text: str) -> tzinfo:
    if offsets := _AMBIGUOUS_ZONES.get(name.upper()):
        reason = say(
            "{zone} names several time zones. Replace it with its offset: {offsets}.",
            zone=name,
            offsets=offsets,
        )
        raise TimeError(reason, "time_without_zone")
    if not name:
        reason = say(
            "Add the time zone: {time}Z for UTC, or an offset as in {time}+08:00.",
            time=text if re.search(r":[\d.,]+$", text) else f"{text} ",
        )
        raise TimeError(reason, "time_without_zone")
    if found := re.fullmatch(_OFFSET, _ZONES.get(name.upper(), name), _FLAGS):
        sign, hours, minutes = found.groups("0")
        offset = timedelta(hours=int(hours), minutes=int(minutes))
        return timezone(-offset if sign == "-" else offset)
    with suppress(ZoneInfoNotFoundError, OSError, ValueError, TypeError):
        return ZoneInfo(name)
    raise TimeError(say("Use a time zone such as Europe/Berlin, UTC or UTC+8."))
