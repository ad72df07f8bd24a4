"""The typed allowlist of etcd flags that users may set.

`OPTIONS` have a field each, and `OTHER_OPTIONS` need an acceptance. Source:
https://etcd.io/docs/v3.6/op-guide/configuration/.
"""

import difflib
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.errors import Problem
from clusters.core.etcd import other_flags
from clusters.core.etcd.auto_compaction import (
    retention_format_error,
    retention_problems,
)
from clusters.core.etcd.cipher_suites import cipher_suites_error
from clusters.core.etcd.default_options import NARROW_CORS
from clusters.core.etcd.fixed_flags import refusal_reason
from clusters.core.etcd.flag_releases import as_flag, release_error
from clusters.core.etcd.releases import Version
from clusters.core.quantities import MILLISECOND, format_size, parse_duration
from clusters.core.text import NOTHING, Text, say

GIB = 1024**3
DEFAULT_MAX_REQUEST_BYTES = 1536 * 1024
MAX_VALUE_LENGTH = 300
# The code of the warning about `OTHER_OPTIONS`, and the field that they share in forms.
OTHER_FLAG, OTHER_FIELD = "other_flag", "options.other"
DURATION = re.compile(r"0|([0-9]{1,9}(\.[0-9]{1,9})?(ms|s|m|h)){1,4}")


class OptionKind(StrEnum):
    """The value type of an option."""

    INTEGER = "integer"
    BOOLEAN = "boolean"
    CHOICE = "choice"
    RETENTION = "retention"
    DURATION = "duration"
    CIPHER_SUITES = "cipher_suites"
    TEXT = "text"


@dataclass(frozen=True, kw_only=True, slots=True)
class Option:
    """An etcd flag with its type, bounds and help text.

    The bounds are set by the panel, and `special_values` are numbers outside them that
    have a meaning to etcd. With `zero_is_default`, 0 is the same as unset. `limits` are
    those of a duration or a text, as in `other_flags`.
    """

    name: str
    kind: OptionKind
    help: Text = NOTHING
    unit: str = ""
    low: int = 0
    high: int = 0
    special_values: tuple[int, ...] = ()
    zero_is_default: bool = False
    choices: tuple[str, ...] = ()
    limits: tuple[str, ...] = ()

    @property
    def flag(self) -> str:
        return as_flag(self.name)


_OPTIONS = (
    Option(
        name="heartbeat_interval",
        kind=OptionKind.INTEGER,
        unit="ms",
        low=10,
        high=10_000,
        help=say("Interval between heartbeats of the leader (default 100)."),
    ),
    Option(
        name="election_timeout",
        kind=OptionKind.INTEGER,
        unit="ms",
        low=50,
        high=50_000,
        help=say(
            "Time without a heartbeat before a new election starts (default 1000)."
        ),
    ),
    Option(
        name="quota_backend_bytes",
        kind=OptionKind.INTEGER,
        unit="bytes",
        low=16 * 1024**2,
        high=1024 * GIB,
        special_values=(0, -1),
        zero_is_default=True,
        help=say(
            "Maximum size of the database (default 2 GiB; etcd recommends at most 8 "
            "GiB; -1: no limit)."
        ),
    ),
    Option(
        name="auto_compaction_mode",
        kind=OptionKind.CHOICE,
        choices=("periodic", "revision"),
        help=say("Whether old revisions are compacted by age or by number."),
    ),
    Option(
        name="auto_compaction_retention",
        kind=OptionKind.RETENTION,
        help=say(
            "How much history to keep: a duration such as 1h. A number alone means "
            "hours, or revisions in the mode revision."
        ),
    ),
    Option(
        name="snapshot_count",
        kind=OptionKind.INTEGER,
        low=100,
        high=10_000_000,
        special_values=(0,),
        zero_is_default=True,
        help=say("Number of committed transactions between raft snapshots."),
    ),
    Option(
        name="max_request_bytes",
        kind=OptionKind.INTEGER,
        unit="bytes",
        low=1024,
        high=32 * 1024**2,
        help=say("Maximum size of a client request (default 1.5 MiB)."),
    ),
    Option(
        name="max_txn_ops",
        kind=OptionKind.INTEGER,
        low=1,
        high=100_000,
        help=say("Maximum number of operations in one transaction (default 128)."),
    ),
    Option(
        name="max_snapshots",
        kind=OptionKind.INTEGER,
        high=100,
        help=say("Number of raft snapshot files to keep (default 5; 0: all)."),
    ),
    Option(
        name="max_wals",
        kind=OptionKind.INTEGER,
        high=100,
        help=say("Number of write-ahead log files to keep (default 5; 0: all)."),
    ),
    Option(
        name="pre_vote",
        kind=OptionKind.BOOLEAN,
        help=say(
            "Run a pre-vote before an election, so that a returning member does "
            "not disrupt the cluster."
        ),
    ),
    Option(
        name="log_level",
        kind=OptionKind.CHOICE,
        choices=("debug", "info", "warn", "error", "panic", "fatal"),
        help=say("Log level of the members."),
    ),
    Option(
        name="metrics",
        kind=OptionKind.CHOICE,
        choices=("basic", "extensive"),
        help=say("Level of detail of /metrics."),
    ),
    Option(
        name="max_learners",
        kind=OptionKind.INTEGER,
        low=1,
        high=7,
        help=say("Maximum number of learners at a time (default 1)."),
    ),
    Option(
        name="cipher_suites",
        kind=OptionKind.CIPHER_SUITES,
        help=say("The cipher suites for TLS 1.2, separated by commas."),
    ),
    Option(
        name="tls_min_version",
        kind=OptionKind.CHOICE,
        choices=("TLS1.2", "TLS1.3"),
        help=say("Oldest TLS version that clients and peers may use (default 1.2)."),
    ),
    Option(
        name="auth_token_ttl",
        kind=OptionKind.INTEGER,
        unit="s",
        low=10,
        high=604_800,
        help=say("Time until an unused login token expires (default 300)."),
    ),
    Option(
        name="watch_progress_notify_interval",
        kind=OptionKind.DURATION,
        limits=("100ms", "24h"),
        help=say("Interval of progress notifications to idle watches (default 10m)."),
    ),
    Option(
        name="initial_corrupt_check",
        kind=OptionKind.BOOLEAN,
        help=say("Compare a member's data with that of its peers before it serves."),
    ),
    Option(
        name="corrupt_check_time",
        kind=OptionKind.DURATION,
        limits=("10s", "720h", "0s"),
        help=say("Interval between comparisons of all members' data (default: never)."),
    ),
    Option(
        name="compact_hash_check",
        kind=OptionKind.BOOLEAN,
        help=say("Compare the hashes that the members compute when they compact."),
    ),
)
_OTHERS = (
    *(Option(name=n, kind=OptionKind.BOOLEAN) for n in other_flags.SWITCHES.split()),
    *(
        Option(name=name, kind=OptionKind.INTEGER, low=low, high=high)
        for name, (low, high) in other_flags.NUMBERS.items()
    ),
    *(
        Option(name=name, kind=OptionKind.CHOICE, choices=choices)
        for name, choices in other_flags.CHOICES.items()
    ),
    *(
        Option(name=name, kind=OptionKind.DURATION, limits=limits)
        for name, limits in other_flags.DURATIONS.items()
    ),
    *(
        Option(name=name, kind=OptionKind.TEXT, limits=limits)
        for name, limits in other_flags.TEXTS.items()
    ),
)
OPTIONS: dict[str, Option] = {option.name: option for option in _OPTIONS}
OTHER_OPTIONS: dict[str, Option] = {option.name: option for option in _OTHERS}
ALL_OPTIONS = OPTIONS | OTHER_OPTIONS

_MAX_UNKNOWN = 20  # to report; each message lists all options
_ELECTION_RATIO = 5
DEFAULT_HEARTBEAT = 100
DEFAULT_ELECTION = 1000


def option_problems(
    values: Mapping[str, object], version: Version | None
) -> Iterator[Problem]:
    """Validate options, reporting each problem at the field `options.<name>`."""
    unreported = set([n for n in values if n not in ALL_OPTIONS][_MAX_UNKNOWN:])
    for name, value in values.items():
        if name not in unreported and (text := option_error(name, value, version)):
            yield Problem(field=f"options.{name}", code="option_invalid", text=text)
    yield from _timing_problems(values)
    yield from retention_problems(values)
    yield from conflict_problems(values)


def option_error(name: str, value: object, version: Version | None) -> Text | None:
    """Return why a release cannot have this option with this value."""
    option = ALL_OPTIONS.get(name)
    if option is None:
        return describe_unsupported(name, value)
    if version and (missing := release_error(name, version)):
        return missing
    if option.kind == OptionKind.CIPHER_SUITES:
        return cipher_suites_error(value, version)
    text = _value_error(option, value)
    if text and name in OTHER_OPTIONS:
        return say("{place}: {reason}", place=option.flag, reason=text)
    return text


def conflict_problems(values: Mapping[str, object]) -> Iterator[Problem]:
    """Yield the combinations of options with which etcd does not start."""
    if "cipher_suites" in values and values.get("tls_min_version") == "TLS1.3":
        text = say("etcd does not start with cipher suites and TLS1.3 as the minimum.")
        yield Problem(field="options.cipher_suites", code="option_conflict", text=text)
    if values.get("lease_checkpoint_persist") and not values.get("lease_checkpoint"):
        text = say("lease_checkpoint_persist needs lease_checkpoint=true.")
        field = "options.lease_checkpoint_persist"
        yield Problem(field=field, code="option_conflict", text=text)


def needs_acceptance(name: str, value: object) -> bool:
    """Return whether it is one of the other flags, with a value not the panel's own."""
    return name in OTHER_OPTIONS and (name, value) not in NARROW_CORS.items()


def other_flag_warnings(
    values: Mapping[str, object], before: Mapping[str, object]
) -> Iterator[Problem]:
    """Ask for the acceptance of the other flags that are new or have a new value."""
    names = [
        name
        for name, value in values.items()
        if needs_acceptance(name, value) and value != before.get(name)
    ]
    if names:
        text = say(
            "The panel checks the values of {flags}, but not their effect on the "
            "cluster and its clients.",
            flags=", ".join(map(as_flag, names)),
        )
        yield Problem(field=OTHER_FIELD, code=OTHER_FLAG, text=text, can_accept=True)


def describe_unsupported(name: str, value: object) -> Text:
    if reason := refusal_reason(name, value):
        return say("{name} is not a supported option. {why}", name=name, why=reason)
    text = say(
        "{name} is not a supported option. Choose from: {names}.",
        name=str(name)[:40],
        names=", ".join(sorted(OPTIONS)),
    )
    spelled = str(name)[:60].lower().replace("-", "_")
    if near := difflib.get_close_matches(spelled, ALL_OPTIONS, n=1, cutoff=0.7):
        return say("{reason} Did you mean {near}?", reason=text, near=near[0])
    return text


def _value_error(option: Option, value: object) -> Text | None:
    match option.kind:
        case OptionKind.INTEGER:
            return _integer_error(option, value)
        case OptionKind.BOOLEAN:
            return None if isinstance(value, bool) else say("Use true or false.")
        case OptionKind.CHOICE:
            good = value in option.choices
            return None if good else _choice_error(option)
        case OptionKind.RETENTION:
            return retention_format_error(value)
        case _:
            return _text_error(option, value)


def _text_error(option: Option, value: object) -> Text | None:
    text = value if isinstance(value, str) and len(value) <= MAX_VALUE_LENGTH else ""
    if option.kind == OptionKind.DURATION:
        return _duration_error(option, text)
    pattern, example = option.limits
    is_valid = re.fullmatch(pattern, text)
    return None if is_valid else say("Use a value such as {example}.", example=example)


def _duration_error(option: Option, text: str) -> Text | None:
    low, high, *off = (parse_duration(t, MILLISECOND) or 0 for t in option.limits)
    length = parse_duration(text, MILLISECOND) if DURATION.fullmatch(text) else None
    if length is not None and (low <= length <= high or length in off):
        return None
    return say(
        "Use a duration from {low} to {high} (limits set by the panel).",
        low=option.limits[0],
        high=option.limits[1],
    )


def _choice_error(option: Option) -> Text:
    return say("Choose one of: {names}.", names=", ".join(option.choices))


def _integer_error(option: Option, value: object) -> Text | None:
    if type(value) is int and (
        option.low <= value <= option.high or value in option.special_values
    ):
        return None
    if option.unit == "bytes":
        return say(
            "Use a size from {low} to {high} (limits set by the panel).",
            low=format_size(option.low),
            high=format_size(option.high),
        )
    return say(
        "Use a whole number from {low} to {high}{unit} (limits set by the panel).",
        low=option.low,
        high=option.high,
        unit=f" {option.unit}" if option.unit else "",
    )


def _timing_problems(values: Mapping[str, object]) -> Iterator[Problem]:
    heartbeat = values.get("heartbeat_interval", DEFAULT_HEARTBEAT)
    election = values.get("election_timeout", DEFAULT_ELECTION)
    if not isinstance(heartbeat, int) or not isinstance(election, int):
        return
    if election < _ELECTION_RATIO * heartbeat:
        yield Problem(
            field="options.election_timeout",
            code="election_timeout_too_short",
            text=say(
                "The election timeout ({election} ms) must be at least five times the"
                " heartbeat interval ({heartbeat} ms).",
                election=election,
                heartbeat=heartbeat,
            ),
        )
