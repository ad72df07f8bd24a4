"""Formatting of unquoted YAML numbers and dates as Docker Compose does it."""

import re
from calendar import monthrange
from decimal import Decimal
from math import isfinite

_DATE = re.compile(r"(\d{4})-(\d{1,2})-(\d{1,2})")
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_INTEGER = re.compile(
    r"(?P<sign>[-+]?)(?:0[xX](?P<x>[0-9a-fA-F]+)|0[oO]?(?P<o>[0-7]+)"
    r"|0[bB](?P<b>[01]+)|(?P<d>0|[1-9][0-9]*))"
)
_BASES = {"x": 16, "o": 8, "b": 2, "d": 10}
_INTEGER_LIMIT = 2**64
_MONTHS = 12
_MAX_LENGTH = 40  # anything longer is not meant as a number
# Compose uses exponent notation at and beyond these powers of ten.
_FIRST_LARGE, _LAST_SMALL = 6, -5


def format_plain_scalar(plain: str) -> str:
    """Return an unquoted scalar as Compose passes it to a container.

    `10_000` becomes 10000, `014` becomes 12 and `1e6` becomes 1e+06. Text is unchanged,
    including `22:22`, `yes` and `1.2.3`, which are numbers or booleans only in YAML
    1.1.
    """
    if len(plain) > _MAX_LENGTH or plain.startswith("_"):
        return plain
    if day := _DATE.fullmatch(plain):
        return _midnight(*map(int, day.groups())) or plain
    digits = plain.replace("_", "")
    integer = _INTEGER.fullmatch(digits)
    if integer is not None and plain != "-0":
        base = integer.lastgroup or "d"
        value = int(integer[base], _BASES[base]) * (-1 if integer["sign"] == "-" else 1)
        if -_INTEGER_LIMIT / 2 <= value < _INTEGER_LIMIT:
            return str(value)
    is_number = _FLOAT.fullmatch(digits) and isfinite(float(digits))
    return _format_float(digits) if is_number else plain


def _midnight(year: int, month: int, day: int) -> str:
    is_day = 1 <= month <= _MONTHS and 1 <= day <= monthrange(year, month)[1]
    return f"{year:04}-{month:02}-{day:02} 00:00:00 +0000 UTC" if is_day else ""


def _format_float(digits: str) -> str:
    """Format a float with the fewest digits that identify it."""
    value = float(digits)
    if value == 0:
        return "-0" if digits.startswith("-") else "0"
    exact = Decimal(repr(value)).normalize()
    power = exact.adjusted()
    if _LAST_SMALL < power < _FIRST_LARGE:
        return format(exact, "f")
    mantissa = format(exact.scaleb(-power), "f")
    return f"{mantissa}e{'-' if power < 0 else '+'}{abs(power):02}"
