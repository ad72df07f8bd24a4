"""Changes to the etcd options of an existing cluster, and their validation."""

from collections.abc import Iterator, Mapping

from clusters.core.errors import Problem, warning_problem
from clusters.core.etcd.auto_compaction import compaction_warnings
from clusters.core.etcd.fixed_flags import without_fixed
from clusters.core.etcd.option_values import Value, without_default_zeros
from clusters.core.etcd.options import (
    DEFAULT_ELECTION,
    DEFAULT_HEARTBEAT,
    option_problems,
    other_flag_warnings,
)
from clusters.core.etcd.releases import Version
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.hosts.container_settings import ContainerChanges, with_settings
from clusters.core.quantities import format_in_unit, get_unit_name
from clusters.core.spec import ClusterSpec
from clusters.core.text import say

Options = Mapping[str, Value]
# The options to change; None restores etcd's default.
OptionChanges = Mapping[str, Value | None]

QUOTA = "quota_backend_bytes"


def apply_option_changes(current: Options, changes: OptionChanges) -> dict[str, Value]:
    """Return all options of the cluster after the changes."""
    merged = {**current, **changes}
    return without_default_zeros(
        {n: value for n, value in merged.items() if value is not None}
    )


def changed_options(spec: ClusterSpec, changes: OptionChanges) -> dict[str, Value]:
    """Apply the changes, except those that state what the members have anyway."""
    effective = without_fixed(changes, has_tls=spec.tls.has_certificates)
    return apply_option_changes(spec.options, effective)


def plan_option_rounds(current: Options, target: Options) -> tuple[Options, ...]:
    """Return the option sets to roll out, one per round of restarts.

    While members differ, no election timeout may be shorter than another member's
    heartbeat interval, or elections would repeat endlessly. If both change a lot, an
    intermediate round uses the shorter interval and the longer timeout.
    """
    heartbeats = [
        _milliseconds(o, "heartbeat_interval", DEFAULT_HEARTBEAT)
        for o in (current, target)
    ]
    elections = [
        _milliseconds(o, "election_timeout", DEFAULT_ELECTION)
        for o in (current, target)
    ]
    if max(heartbeats) < min(elections):
        return (target,)
    between = {
        **target,
        "heartbeat_interval": min(heartbeats),
        "election_timeout": max(elections),
    }
    return between, target


def option_change_problems(
    spec: ClusterSpec, changes: OptionChanges, container: ContainerChanges, db_size: int
) -> Iterator[Problem]:
    """Validate a change of options for a database of `db_size` bytes."""
    target = changed_options(spec, changes)
    if target == dict(spec.options) and with_settings(spec, container) == spec:
        text = say("The cluster already has these options.")
        yield Problem(field="options", code="options_unchanged", text=text)
        return
    yield from option_problems(target, Version.parse(spec.version))
    yield from other_flag_warnings(target, spec.options)
    yield from compaction_warnings(spec.options, target)
    yield from quota_problems(target, db_size)
    if spec.options.get("lease_checkpoint") and not target.get("lease_checkpoint"):
        yield _lease_remainder_warning()


def _lease_remainder_warning() -> Problem:
    """Warn that etcd keeps a lease's last checkpoint, which nothing clears then."""
    text = say(
        "Without lease_checkpoint, etcd renews a lease of over 5 minutes only for the "
        "time that it had left at its last checkpoint, so it can expire while a client "
        "keeps it alive. Afterwards, restart the clients that hold such leases."
    )
    return warning_problem("options", "lease_remainders", text)


def quota_problems(options: Options, db_size: int) -> Iterator[Problem]:
    """Reject a quota below the database size, which would block all writes."""
    quota = options.get(QUOTA) or DEFAULT_QUOTA
    if isinstance(quota, int) and 0 < quota <= db_size:
        text = say(
            "The database size is {size} {unit}: with this quota, etcd would refuse "
            "all writes. Choose a larger quota, or compact and defragment first.",
            size=format_in_unit(db_size, db_size),
            unit=get_unit_name(db_size),
        )
        yield Problem(field=f"options.{QUOTA}", code="quota_below_data", text=text)


def _milliseconds(options: Options, name: str, default: int) -> int:
    value = options.get(name, default)
    return value if isinstance(value, int) else default
