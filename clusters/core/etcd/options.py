"""The typed allowlist of etcd flags that users may set.

Flags for identity, addresses, files and certificates are deliberately excluded. Source:
https://etcd.io/docs/v3.6/op-guide/configuration/.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.errors import Problem
from clusters.core.etcd.auto_compaction import (
    retention_format_error,
    retention_problems,
)
from clusters.core.etcd.releases import Version
from clusters.core.quantities import format_size
from clusters.core.text import Text, say

GIB = 1024**3


class OptionKind(StrEnum):
    """The value type of an option."""

    INTEGER = "integer"
    BOOLEAN = "boolean"
    CHOICE = "choice"
    RETENTION = "retention"


@dataclass(frozen=True, kw_only=True, slots=True)
class Option:
    """An etcd flag with its type, bounds and help text.

    The bounds are set by the panel, and `special_values` are numbers outside them that
    have a meaning to etcd. With `zero_is_default`, 0 is the same as unset. `until` is
    the first release without the flag.
    """

    name: str
    kind: OptionKind
    help: Text
    unit: str = ""
    low: int = 0
    high: int = 0
    special_values: tuple[int, ...] = ()
    zero_is_default: bool = False
    choices: tuple[str, ...] = ()
    since: Version | None = None
    until: Version | None = None

    @property
    def flag(self) -> str:
        return "--" + self.name.replace("_", "-")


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
        until=Version(3, 8, 0),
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
        since=Version(3, 6, 0),
        help=say("Maximum number of learners at a time (default 1)."),
    ),
)
OPTIONS: dict[str, Option] = {option.name: option for option in _OPTIONS}

_MAX_UNKNOWN = 20  # to report; each message lists all options
_ELECTION_RATIO = 5
DEFAULT_HEARTBEAT = 100
DEFAULT_ELECTION = 1000


def option_problems(
    values: Mapping[str, object], version: Version | None
) -> Iterator[Problem]:
    """Validate options, reporting each problem at the field `options.<name>`."""
    unreported = set([name for name in values if name not in OPTIONS][_MAX_UNKNOWN:])
    for name, value in values.items():
        if name in unreported:
            continue
        option = OPTIONS.get(name)
        text = (
            _unknown(name)
            if option is None
            else _version_error(version, option) or _value_error(option, value)
        )
        if text:
            yield Problem(field=f"options.{name}", code="option_invalid", text=text)
    yield from _timing_problems(values)
    yield from retention_problems(values)


def _unknown(name: str) -> Text:
    return say(
        "{name} is not a supported option. Choose from: {names}.",
        name=str(name)[:40],
        names=", ".join(sorted(OPTIONS)),
    )


def _version_error(version: Version | None, option: Option) -> Text | None:
    """Return an error if the release does not have the flag."""
    if version is None:
        return None
    if option.since and version < option.since:
        return say(
            "{flag} requires etcd {since} or newer.",
            flag=option.flag,
            since=str(option.since),
        )
    if option.until and version >= option.until:
        return say(
            "{flag} was removed in etcd {until}.",
            flag=option.flag,
            until=str(option.until),
        )
    return None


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
