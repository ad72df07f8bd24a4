"""Parsing of option values exactly as etcd parses its flags.

Source: Go's `strconv.ParseBool` and `strconv.ParseInt` with base 0, which etcd uses for
its flags and `ETCD_*` variables.
"""

import re
from collections.abc import Mapping

from clusters.core.etcd.options import MAX_VALUE_LENGTH, OPTIONS, Option, OptionKind

Value = str | int | bool

_BOOLEANS = {
    **dict.fromkeys(("1", "t", "T", "TRUE", "true", "True"), True),
    **dict.fromkeys(("0", "f", "F", "FALSE", "false", "False"), False),
}
# No option has a longer number.
_NUMBER = re.compile(r"[+-]?[0-9a-zA-Z_]{1,64}", re.ASCII)
_OCTAL = re.compile(r"^([+-]?)0([0-7_]+)$")
_MAX_TEXT_LENGTH = 80


def parse_flag_value(option: Option, written: str) -> Value:
    """Parse a value; invalid input stays text for `option_problems` to report."""
    written = written.strip()
    if option.kind == OptionKind.BOOLEAN:
        return _BOOLEANS.get(written, written[:_MAX_TEXT_LENGTH])
    if option.kind == OptionKind.INTEGER:
        number = _parse_integer(written)
        if number is not None:
            return number
    if option.kind in {OptionKind.CIPHER_SUITES, OptionKind.TEXT}:
        return written[: MAX_VALUE_LENGTH + 1]  # what was too long stays invalid
    return written[:_MAX_TEXT_LENGTH]


def _parse_integer(written: str) -> int | None:
    """Parse `10000`, `10_000` or `0x10`; a leading zero means octal."""
    if not _NUMBER.fullmatch(written):
        return None
    try:
        return int(_OCTAL.sub(r"\g<1>0o\g<2>", written), 0)
    except ValueError:
        return None


def without_default_zeros(values: Mapping[str, Value]) -> dict[str, Value]:
    """Drop the options whose value of 0 means etcd's default."""
    return {
        name: value
        for name, value in values.items()
        if value != 0 or name not in OPTIONS or not OPTIONS[name].zero_is_default
    }
