"""Parsing and formatting of sizes, durations and CPU counts.

Each parser returns None for text that it cannot read. Callers check the range.
"""

import re
import unicodedata
from fractions import Fraction

from clusters.core.text import Text, say

# Durations are counted in milliseconds.
MILLISECOND = 1
SECOND = 1000
MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
DAY = 24 * HOUR

QUOTES = "\"'`\u2018\u2019\u201c\u201d"
_QUOTE_PAIRS = ('""', "''", "``", "\u2018\u2019", "\u201c\u201d")

_NUMBER = r"[0-9]{1,15}(?:\.[0-9]{1,9})?"
_INTEGER = re.compile(r"([+-]?\d(?:_?\d){0,63})(?:\.0*)?")
# As Go templates, and so Helm, print numbers from a million up
_SCIENTIFIC = re.compile(r"[1-9](?:\.[0-9]{1,16})?e\+[01][0-9]")
_SIZE = re.compile(rf"({_NUMBER}) ?([kmgt]?)i?(?:b|bytes?)?")
_SIZE_UNITS = {"": 1, "k": 1024, "m": 1024**2, "g": 1024**3, "t": 1024**4}
_DURATION_PART = re.compile(rf"({_NUMBER}) ?([a-zA-Z\u4e00-\u9fff]+) ?")
_DURATION = re.compile(rf"(?:{_DURATION_PART.pattern}){{1,6}}")
_DURATION_UNITS = {
    **dict.fromkeys(("ms", "millisecond", "milliseconds"), MILLISECOND),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), SECOND),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), MINUTE),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours"), HOUR),
    **dict.fromkeys(("d", "day", "days"), DAY),
    **dict.fromkeys(("w", "week", "weeks"), 7 * DAY),
    "毫秒": MILLISECOND,
    "秒": SECOND,
    "分": MINUTE,
    "分钟": MINUTE,
    "小时": HOUR,
    "天": DAY,
    "周": 7 * DAY,
}
_CPUS = re.compile(r"[0-9]{1,4}(?:\.[0-9]{1,3})?|\.[0-9]{1,3}")
_MILLICPUS = re.compile(r"([0-9]{1,6}) ?m")


def normalize(text: str) -> str:
    """Replace full-width characters by ASCII and collapse white space."""
    return " ".join(unicodedata.normalize("NFKC", text).split())


def unquote(text: str) -> str:
    """Remove the white space and the quotation marks around a copied value."""
    text = text.strip()
    while text[1:] and text[0] + text[-1] in _QUOTE_PAIRS and text[0] not in text[1:-1]:
        text = text[1:-1].strip()
    return text


def parse_integer(text: str) -> int | None:
    """Parse a decimal integer. A leading zero does not make it octal."""
    text = unquote(text)
    if _SCIENTIFIC.fullmatch(text) and (number := Fraction(text)).denominator == 1:
        return int(number)
    found = _INTEGER.fullmatch(text)
    return int(found[1]) if found else None


def parse_size(text: str) -> int | None:
    """Parse a size into bytes. As in Docker, 8g, 8GB, 8Gi and 8GiB are equal."""
    text = unquote(text)
    if _SCIENTIFIC.fullmatch(text):
        return parse_integer(text)
    found = _SIZE.fullmatch(normalize(text).lower())
    return int(Fraction(found[1]) * _SIZE_UNITS[found[2]]) if found else None


def format_size(count: int) -> str:
    """Format a size exactly, in the largest unit that divides it."""
    for prefix in "tgmk":
        if count > 0 and count % _SIZE_UNITS[prefix] == 0:
            return f"{count // _SIZE_UNITS[prefix]} {prefix.upper()}iB"
    return str(count)


def parse_duration(text: str, unit: int) -> int | None:
    """Parse `90m` or `1h30m` into a whole number of `unit`, without rounding.

    A bare number is already in `unit`. `M` is rejected because it may mean months.
    """
    if (number := parse_integer(text)) is not None:
        return number
    text = unquote(normalize(text))
    if not _DURATION.fullmatch(text):
        return None
    total = Fraction(0)
    for amount, name in _DURATION_PART.findall(text):
        if name == "M" or name.lower() not in _DURATION_UNITS:
            return None
        total += Fraction(amount) * _DURATION_UNITS[name.lower()]
    return None if total % unit else total // unit


def duration_error(unit: int) -> Text:
    """Return the error message for an invalid number of the unit."""
    return {
        SECOND: say("Enter seconds, or a duration such as 90m or 1h30m."),
        MINUTE: say("Use a whole number of minutes, such as 15, 15m or 2h."),
        HOUR: say("Use a whole number of hours, such as 6, 6h or 1d."),
        DAY: say("Use a whole number of days, such as 7, 7d or 2w."),
    }[unit]


def describe_missing_unit(text: str, symbol: str = "min") -> Text | None:
    """Refuse a bare number above zero, for a field whose label names no unit."""
    number = unquote(normalize(text))
    is_number = parse_integer(number) is not None or re.fullmatch(_NUMBER, number)
    if not is_number or float(number) <= 0:
        return None
    return say("Give the time a unit, such as {example}.", example=f"{number} {symbol}")


def parse_cpus(text: str) -> float | None:
    """Parse a CPU count in Docker (`0.5`) or Kubernetes (`500m`) notation."""
    text = unquote(normalize(text))
    if found := _MILLICPUS.fullmatch(text):
        return int(found[1]) / 1000
    return float(text) if _CPUS.fullmatch(text) else None


_MIB, _GIB = 1024**2, 1024**3
# A 64 MB WAL segment is preallocated, and the database grows next to it.
DISK_NEEDED = 512 * _MIB


def format_bytes(count: int) -> str:
    return f"{format_in_unit(count, count)} {get_unit_name(count)}"


def format_rate(rate: float) -> str:
    """Round to a whole number, or to two digits if that is more exact."""
    whole = f"{rate:,.0f}"
    return whole if len(whole) > 1 else f"{rate:#.2g}"


def describe_duration(seconds: float) -> Text:
    """Round to the largest unit of which there are at least two."""
    if seconds >= 2 * 86_400:
        return say("{count} days", count=f"{seconds / 86_400:,.0f}")
    if seconds >= 2 * 3600:
        return say("{count} hours", count=round(seconds / 3600))
    if seconds >= 2 * 60:
        return say("{count} minutes", count=round(seconds / 60))
    return say("{count} seconds", count=max(round(seconds), 2))


def format_in_unit(count: int, reference: int) -> str:
    """Format bytes with at most one decimal, in the unit that suits `reference`."""
    return f"{count / _unit_bytes(reference):.1f}".removesuffix(".0")


def get_unit_name(count: int) -> str:
    """Return the unit that suits a byte count: MB or GB."""
    return "GB" if _unit_bytes(count) == _GIB else "MB"


def _unit_bytes(count: int) -> int:
    return _GIB if count >= _GIB else _MIB
