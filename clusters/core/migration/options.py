"""Give a target the source's etcd options, and describe what still differs."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from urllib.parse import urlsplit

from clusters.core.advice.evidence import AUTH_TOKEN
from clusters.core.clients.locations import ClientLocation, widest_location
from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.etcd.flag_releases import as_flag, format_value, read_setting
from clusters.core.etcd.option_values import Value, parse_flag_value
from clusters.core.etcd.options import (
    ALL_OPTIONS,
    DEFAULT_MAX_REQUEST_BYTES,
    option_error,
    option_problems,
)
from clusters.core.etcd.releases import Version, is_newer_line
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.network.urls import is_loopback
from clusters.core.quantities import describe_duration
from clusters.core.reconfiguration.options import QUOTA, Options
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say
from clusters.core.tls.extra_names import parse_address

REQUEST_LIMITS = {"max_request_bytes": DEFAULT_MAX_REQUEST_BYTES, "max_txn_ops": 128}
_LIMITS = {**REQUEST_LIMITS, QUOTA: DEFAULT_QUOTA}
_DEFAULT_TOKEN_SECONDS = 300
_RETENTION = "auto_compaction_retention"
# The options of a group are valid only together.
_GROUPS = (
    ("heartbeat_interval", "election_timeout"),
    ("auto_compaction_mode", _RETENTION),
    ("lease_checkpoint", "lease_checkpoint_persist"),
)


class DifferenceCode(StrEnum):
    """How a target would differ from its source."""

    VERSION = "version"
    LOWER_REQUEST_LIMIT = "lower_request_limit"
    VALUE_TOO_LARGE = "stored_value_too_large"
    OPTION_CHANGED = "option_changed"
    OPTION_DROPPED = "option_dropped"
    SIMPLE_TOKENS = "simple_tokens"
    OPTIONS_UNREAD = "options_unread"
    COMPACTION_UNREAD = "compaction_unread"
    CONTINUOUS_BACKUP_ENDS = "continuous_backup_ends"
    SETTING_KEPT = "setting_kept"
    TARGET_ON_LOOPBACK = "target_on_loopback"


@dataclass(frozen=True, slots=True)
class Difference:
    """One way in which the target would not behave as the source does."""

    code: DifferenceCode
    text: Text


@dataclass(frozen=True, kw_only=True, slots=True)
class SourceSettings:
    """What is known of a source. `unsupported` flags are none of the panel's options.

    `largest_value` is the size of the largest key with its value, at the rehearsal.
    `network_hosts` are the names and addresses, other than loopback, that it serves at.
    """

    version: str
    options: Mapping[str, Value] = field(default_factory=dict)
    unsupported: tuple[str, ...] = ()
    is_compacted: bool = False
    largest_value: int = 0
    network_hosts: tuple[str, ...] = ()


def read_options(flags: Mapping[str, str]) -> dict[str, Value]:
    """Return the options that the flags of any release set."""
    return {
        name: parse_flag_value(ALL_OPTIONS[name], value)
        for flag, written in flags.items()
        for name, value in read_setting(flag.replace("-", "_"), written).items()
        if name in ALL_OPTIONS and value
    }


def get_limit(options: Mapping[str, object], name: str) -> float:
    """Return a request limit or the quota, which a negative number turns off."""
    value = options.get(name)
    if not isinstance(value, int) or not value:
        return _LIMITS[name]
    return value if value > 0 else float("inf")


def propose_options(
    source: Mapping[str, Value], own: Options, version: Version | None
) -> dict[str, Value]:
    """Return the source's options that a cluster with `own` lacks and can have."""
    proposed: dict[str, Value] = {}
    for group in dict.fromkeys(map(_find_group, sorted(source))):
        values = {name: _cap(name, source[name]) for name in group if name in source}
        if own.keys().isdisjoint(group) and not any(
            option_problems({**own, **proposed, **values}, version)
        ):
            proposed |= values
    return proposed


def find_carried_options(source: SourceSettings, target: ClusterSpec) -> Options:
    """Return the options that a cut-over adds. It never lowers a limit."""
    wanted = {
        name: value
        for name, value in source.options.items()
        if name not in _LIMITS or get_limit(source.options, name) > _LIMITS[name]
    }
    return propose_options(wanted, target.options, Version.parse(target.version))


def list_differences(
    source: SourceSettings, name: str, version: str, options: Options
) -> Iterator[Difference]:
    """Compare the source with a cluster `name` that has this version and options."""
    if version and version != source.version:
        text = _describe_version(source.version, name, version)
        yield Difference(DifferenceCode.VERSION, text)
    yield from _limit_differences(source, name, options)
    yield from _option_differences(source, name, Version.parse(version), options)
    if AUTH_TOKEN in source.unsupported:
        yield Difference(DifferenceCode.SIMPLE_TOKENS, _describe_tokens(name, options))
    if dropped := [flag for flag in source.unsupported if flag != AUTH_TOKEN]:
        text = say(
            "{name} does not get these flags of the source, which the panel does not "
            "offer: {flags}.",
            name=name,
            flags=", ".join(f"--{flag}" for flag in dropped),
        )
        yield Difference(DifferenceCode.OPTION_DROPPED, text)
    yield from _unread_differences(source, name, options)


def find_network_hosts(
    endpoints: Iterable[str], advertised: Iterable[str]
) -> tuple[str, ...]:
    """Return the hosts in a source's client URLs that other machines may be using.

    An advertised name without a dot is left out: usually only containers resolve it.
    """
    hosts = [
        *map(_host_of, endpoints),
        *(host for host in map(_host_of, advertised) if {".", ":"} & set(host)),
    ]
    return tuple(host for host in dict.fromkeys(hosts) if _is_on_network(host))


def _host_of(url: str) -> str:
    try:
        return urlsplit(url).hostname or ""
    except ValueError:
        return ""


def _is_on_network(host: str) -> bool:
    if address := parse_address(host):
        return not (address.is_loopback or address.is_unspecified)
    return bool(host) and not is_loopback(host)


def access_differences(
    source: SourceSettings, target: ClusterSpec
) -> Iterator[Difference]:
    """Yield a difference if the source's clients on other machines would be cut off."""
    if source.network_hosts and widest_location(target) != ClientLocation.REMOTE:
        text = say(
            "The source serves at {hosts}, but {name} listens only on {address}, so "
            "clients on other machines cannot reach it. To let them in, change its "
            "bind address.",
            hosts=", ".join(source.network_hosts),
            name=target.name,
            address=target.bind_address,
        )
        yield Difference(DifferenceCode.TARGET_ON_LOOPBACK, text)


def format_options(options: Mapping[str, object]) -> list[str]:
    return [f"{name}={format_value(value)}" for name, value in sorted(options.items())]


def _describe_version(source: str, name: str, version: str) -> Text:
    if is_newer_line(version, source):
        return say(
            "This is also an upgrade, from etcd {old} to {new}. Check that your "
            "clients support that version.",
            old=source,
            new=version,
        )
    return say(
        "{name} runs etcd {new}, and the source {old}.",
        name=name,
        new=version,
        old=source,
    )


def _describe_tokens(name: str, options: Options) -> Text:
    seconds = options.get("auth_token_ttl")
    return say(
        "The source issues JWT, but clients of {name} get simple tokens. These can end "
        "when a member restarts, and end after {time} without use (the option "
        "auth_token_ttl). Clients that use a password must then log in again, on the "
        "error “invalid auth token”. Tokens that another program signs are rejected.",
        name=name,
        time=describe_duration(
            seconds if isinstance(seconds, int) else _DEFAULT_TOKEN_SECONDS
        ),
    )


def _limit_differences(
    source: SourceSettings, name: str, options: Options
) -> Iterator[Difference]:
    if lower := {o: source.options[o] for o in _find_lower_limits(source, options)}:
        text = say(
            "The source accepts larger requests than {name}, so some writes may fail "
            "after the cut-over. The source has {source}; {name} has {target}.",
            name=name,
            source=", ".join(_format_limit(*each) for each in lower.items()),
            target=", ".join(format_options({o: get_limit(options, o) for o in lower})),
        )
        yield Difference(DifferenceCode.LOWER_REQUEST_LIMIT, text)
    if source.largest_value > (limit := get_limit(options, "max_request_bytes")):
        text = say(
            "The source stores a value of {size} bytes. It is copied, but {name} "
            "refuses to write it again: its option max_request_bytes is {limit}.",
            size=f"{source.largest_value:,}",
            name=name,
            limit=f"{limit:,}",
        )
        yield Difference(DifferenceCode.VALUE_TOO_LARGE, text)


def _format_limit(name: str, value: Value) -> str:
    """A probe gives one more than the panel's maximum for any higher limit."""
    high = ALL_OPTIONS[name].high
    return f"{name}>{high}" if value == high + 1 else f"{name}={value}"


def _find_lower_limits(source: SourceSettings, options: Options) -> list[str]:
    known = (option for option in REQUEST_LIMITS if option in source.options)
    return [o for o in known if get_limit(source.options, o) > get_limit(options, o)]


def _option_differences(
    source: SourceSettings, name: str, version: Version | None, options: Options
) -> Iterator[Difference]:
    lower = _find_lower_limits(source, options)
    for option, value in sorted(source.options.items()):
        own, is_same = options.get(option), options.get(option) == value
        if option in _LIMITS:
            own = own or _LIMITS[option]
            is_same = get_limit(options, option) == get_limit(source.options, option)
        if is_same or option in lower:
            continue
        setting = f"{option}={format_value(value)}"
        if own is not None:
            text = say(
                "The source has {setting}; {name} has {value}.",
                setting=setting,
                name=name,
                value=format_value(own),
            )
            yield Difference(DifferenceCode.OPTION_CHANGED, text)
            continue
        why = option_error(option, value, version)
        text = say(
            "{name} does not get the source's {setting}. {why}",
            name=name,
            setting=setting,
            why=why or say("It does not fit the other options."),
        )
        yield Difference(DifferenceCode.OPTION_DROPPED, text)
    if more := {o: v for o, v in options.items() if o not in source.options}:
        text = say(
            "{name} sets {options}, which the source is not known to set.",
            name=name,
            options=", ".join(format_options(more)),
        )
        yield Difference(DifferenceCode.OPTION_CHANGED, text)


def _unread_differences(
    source: SourceSettings, name: str, options: Options
) -> Iterator[Difference]:
    """etcd shows its command line, but neither its environment nor its file."""
    is_unexplained = source.is_compacted and _RETENTION not in source.options
    if is_unexplained and not auto_compacts(options):
        text = say(
            "The source's history gets compacted, but its command line does not show "
            "how. Unless a client does that, {name} will fill up: set its option "
            "auto_compaction_retention.",
            name=name,
        )
        yield Difference(DifferenceCode.COMPACTION_UNREAD, text)
    usual = (*_GROUPS[0], _RETENTION, *_LIMITS)
    unread = [as_flag(o) for o in usual if o not in {*source.options, *options}]
    text = say(
        "The panel cannot read the source's ETCD_ variables or configuration file. "
        "If they set options, set those on {name} too.",
        name=name,
    )
    if unread:
        text = say("{text} Not known: {flags}.", text=text, flags=", ".join(unread))
    if as_flag(QUOTA) in unread:
        hint = say("With a metrics URL for the source, the panel can read its quota.")
        text = say("{first} {then}", first=text, then=hint)
    yield Difference(DifferenceCode.OPTIONS_UNREAD, text)


def _find_group(name: str) -> tuple[str, ...]:
    return next((group for group in _GROUPS if name in group), (name,))


def _cap(name: str, value: Value) -> Value:
    is_capped = name in _LIMITS and isinstance(value, int)
    return min(int(value), ALL_OPTIONS[name].high) if is_capped else value
