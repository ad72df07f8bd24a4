"""Parse the etcd options that users enter in forms, files, REST and the command line.

What cannot be parsed is returned as text, for `options.option_error` to report.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator

from clusters.core import quantities
from clusters.core.errors import field_error
from clusters.core.etcd.auto_compaction import retention_format_error
from clusters.core.etcd.cipher_suites import effective_suites
from clusters.core.etcd.fixed_flags import is_refused_switch
from clusters.core.etcd.flag_releases import FEATURE_GATES, current_name, read_setting
from clusters.core.etcd.option_values import Value, parse_flag_value
from clusters.core.etcd.options import (
    ALL_OPTIONS,
    DURATION,
    OPTIONS,
    Option,
    OptionKind,
)
from clusters.core.etcd.other_flags import REFUSED
from clusters.core.text import Text, say

# Of a value as it is written, with its quotes and comment
MAX_INPUT_LENGTH = 2000
# The mappings in etcd's configuration file, and the flags that their keys stand for
_SHARED_KEYS = """
    auto_tls cert_file client_cert_auth client_cert_file client_key_file key_file
    trusted_ca_file
"""
SECTIONS = {
    "client_transport_security": {"allowed_hostname": "client_cert_allowed_hostname"},
    "peer_transport_security": {
        **{key: f"peer_{key}" for key in _SHARED_KEYS.split()},
        "allowed_cn": "peer_cert_allowed_cn",
        "allowed_hostname": "peer_cert_allowed_hostname",
        "skip_client_san_verification": "peer_skip_client_san_verification",
    },
}
_LISTS = ("cipher_suites", "cors", "log_package_levels")
# Word processors replace quotes, hyphens and double hyphens.
_TYPOGRAPHY = str.maketrans(
    dict.fromkeys("\u201c\u201d\u201e\u00ab\u00bb", '"')
    | dict.fromkeys("\u2018\u2019\u201a", "'")
    | dict.fromkeys("\u2010\u2011\u2212", "-")
    | dict.fromkeys("\u2013\u2014", "--")
)
_QUOTED = re.compile(r"""(["'])(.*?)\1""")
_BOOLEANS = {
    **dict.fromkeys(("true", "yes", "on", "t", "1"), True),
    **dict.fromkeys(("false", "no", "off", "f", "0"), False),
}
# A duration in etcd's configuration file, if it is a whole number of milliseconds
_NANOSECONDS = re.compile(r"([1-9][0-9]{0,11})000000")
_TIME_UNITS = {"ms": quantities.MILLISECOND, "s": quantities.SECOND}


def unwrap(text: str) -> str:
    """Remove pairs of quotes, invisible characters, a comment and a final backslash."""
    text = "".join(c for c in text if unicodedata.category(c) != "Cf")
    lines = (quantities.normalize(line).partition(" #")[0] for line in text.split("\n"))
    text = " ".join(line.rstrip(" \\") for line in lines)
    text = text.translate(_TYPOGRAPHY).replace('\\"', '"')
    # Twice, for quotes of one kind within those of the other
    return _QUOTED.sub(r"\2", _QUOTED.sub(r"\2", text)).strip()


def is_flag(name: str) -> bool:
    return name in ALL_OPTIONS or name in REFUSED


def is_switch(name: str) -> bool:
    option = ALL_OPTIONS.get(name)
    return option.kind == OptionKind.BOOLEAN if option else is_refused_switch(name)


def takes_list(name: str) -> bool:
    """Include refused flags, so that a list does not hide the reason for them."""
    return name in _LISTS or (name in REFUSED and not is_switch(name))


def option_name(text: str) -> str:
    """Normalize `--max-wals`, `max-wals` or `ETCD_MAX_WALS` to `max_wals`."""
    name = unwrap(text[:MAX_INPUT_LENGTH]).lower().lstrip("-").replace("-", "_")
    name = current_name(name.removeprefix("etcd_"))
    return name if is_flag(name) or name in SECTIONS else text


def nested_name(section: str, key: str) -> str:
    """Return the name of the flag for a key in one of `SECTIONS`."""
    name = option_name(key)
    return SECTIONS[section].get(name.replace("-", "_"), name)


def option_value(name: str, value: Value) -> Value:
    """Convert input to etcd's form: `8GB` to bytes, `1d` to `24h`, `WARN` to `warn`."""
    if not is_flag(name) or not isinstance(value, str) or len(value) > MAX_INPUT_LENGTH:
        return value
    written = unwrap(value)
    text = written.rstrip(" ,;")
    if not text and name in ALL_OPTIONS:
        return written  # a lone separator must not remove the option
    if is_switch(name) and text.lower() in _BOOLEANS:
        return _BOOLEANS[text.lower()]
    if takes_list(name):
        items = re.findall(r"[^ ,;\[\]]+", re.sub(" ?= ?", "=", text))
        text = ",".join(item for item in items if item != "-")
    if (option := ALL_OPTIONS.get(name)) is None:
        return text
    parsed = _parse(option, text)
    return parse_flag_value(option, text) if parsed is None else parsed


def read_option(key: str, given: Value | None) -> Iterator[tuple[str, Value | None]]:
    """Yield the names and values that one flag sets: several for `--feature-gates`."""
    name = option_name(key)
    value = None if given is None else option_value(name, given)
    if name != FEATURE_GATES or not value:
        yield name, value
        return
    for gate in str(value).split(","):
        for each, text in read_setting(name, gate).items():
            # A gate without a value must not read as a request to remove the option.
            yield each, option_value(each, text or gate)


def collect_options(
    pairs: Iterable[tuple[str, Value | None]],
) -> dict[str, Value | None]:
    """Parse names and values; raise SpecError if an option has different values."""
    options: dict[str, Value | None] = {}
    for pair in pairs:
        for name, value in read_option(*pair):
            if options.setdefault(name, value) == value:
                continue
            if name == FEATURE_GATES:  # different unknown gates
                options[name] = options[name] or value
            else:
                raise field_error("options", "option_twice", describe_repeated(name))
    return options


def describe_repeated(name: str) -> Text:
    return say("{name} is given twice, with different values.", name=name[:60])


def format_option(name: str, value: Value) -> str:
    """Format a value for display; `option_value` parses it back unchanged."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int) and name in OPTIONS and OPTIONS[name].unit == "bytes":
        return quantities.format_size(value)
    return str(value)


def _parse(option: Option, text: str) -> Value | None:
    word = text.lower().replace("tlsv", "tls").replace("tls ", "tls")
    match option.kind:
        case OptionKind.CHOICE:
            return next((c for c in option.choices if c.lower() == word), None)
        case OptionKind.INTEGER:
            return _integer(option, text)
        case OptionKind.CIPHER_SUITES:
            return effective_suites(text.upper())
        case OptionKind.DURATION if found := _NANOSECONDS.fullmatch(text):
            count = int(found[1])
            return f"{count}ms" if count % 1000 else f"{count // 1000}s"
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
