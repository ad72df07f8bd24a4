"""Parse the etcd options that users enter in forms, REST and the command line.

What cannot be parsed is returned as text, for `options.option_problems` to report.
Compose files are read more strictly, as etcd reads them (`option_values`).
"""

import re

from clusters.core import quantities
from clusters.core.etcd.auto_compaction import retention_format_error
from clusters.core.etcd.flag_releases import current_name
from clusters.core.etcd.option_values import Value, parse_flag_value
from clusters.core.etcd.options import (
    ALL_OPTIONS,
    DURATION,
    OPTIONS,
    Option,
    OptionKind,
)
from clusters.core.etcd.other_flags import REFUSED

_BOOLEANS = {
    **dict.fromkeys(("true", "yes", "on"), True),
    **dict.fromkeys(("false", "no", "off"), False),
}
_TIME_UNITS = {"ms": quantities.MILLISECOND, "s": quantities.SECOND}


def option_name(text: str) -> str:
    """Normalize `--max-wals`, `max-wals` or `ETCD_MAX_WALS` to `max_wals`."""
    name = quantities.normalize(text).lower().lstrip("-").replace("-", "_")
    name = current_name(name.removeprefix("etcd_"))
    return name if name in ALL_OPTIONS or name in REFUSED else text


def option_value(name: str, value: Value) -> Value:
    """Convert input to etcd's form: `8GB` to bytes, `1d` to `24h`, `WARN` to `warn`."""
    option = ALL_OPTIONS.get(name)
    if option is None or not isinstance(value, str):
        return value
    parsed = _parse(option, value.strip())
    return parse_flag_value(option, value) if parsed is None else parsed


def format_option(name: str, value: Value) -> str:
    """Format a value for display; `option_value` parses it back unchanged."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int) and name in OPTIONS and OPTIONS[name].unit == "bytes":
        return quantities.format_size(value)
    return str(value)


def _parse(option: Option, text: str) -> Value | None:
    word = quantities.normalize(text).lower()
    match option.kind:
        case OptionKind.BOOLEAN:
            return _BOOLEANS.get(word)
        case OptionKind.CHOICE:
            return next((c for c in option.choices if c.lower() == word), None)
        case OptionKind.INTEGER:
            return _integer(option, text)
        case OptionKind.CIPHER_SUITES:
            return ",".join(re.findall(r"[^\s,]+", text.upper())) or None
        case _:
            is_retention = option.kind == OptionKind.RETENTION
            has_unit = option.kind == OptionKind.DURATION and text[-1:].isalpha()
            is_converted = is_retention or (has_unit and not DURATION.fullmatch(text))
            return _retention(text) if is_converted else None


def _integer(option: Option, text: str) -> int | None:
    if option.unit in _TIME_UNITS:
        return quantities.parse_duration(text, _TIME_UNITS[option.unit])
    if option.unit == "bytes" and text[-1:].isalpha():
        return quantities.parse_size(text) or None  # 0 would mean "default"
    return quantities.parse_integer(text)


def _retention(text: str) -> str | None:
    """Parse a retention. etcd's largest unit is hours; bare numbers depend on the
    mode.
    """
    if retention_format_error(text) is None:
        return text
    if (number := quantities.parse_integer(text)) is not None:
        return str(number)
    units = {"h": quantities.HOUR, "m": quantities.MINUTE, "s": quantities.SECOND}
    for suffix, unit in units.items():
        if (count := quantities.parse_duration(text, unit)) is not None:
            return f"{count}{suffix}"
    return None
