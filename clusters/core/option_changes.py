"""Other etcd options for a cluster that exists, and what stands against them."""

from collections.abc import Iterator, Mapping

from clusters.core.container_settings import ContainerChanges, with_settings
from clusters.core.errors import Problem
from clusters.core.option_values import Value, without_default_zeros
from clusters.core.options import (
    DEFAULT_ELECTION,
    DEFAULT_HEARTBEAT,
    option_problems,
)
from clusters.core.releases import Version
from clusters.core.sizes import format_in_unit, get_unit_name
from clusters.core.space import DEFAULT_QUOTA
from clusters.core.spec import ClusterSpec
from clusters.core.text import say

Options = Mapping[str, Value]
# What somebody wants to change; None is etcd's own default.
OptionChanges = Mapping[str, Value | None]

QUOTA = "quota_backend_bytes"


def apply_option_changes(current: Options, changes: OptionChanges) -> dict[str, Value]:
    """All options of the cluster afterwards."""
    merged = {**current, **changes}
    return without_default_zeros(
        {n: value for n, value in merged.items() if value is not None}
    )


def plan_option_rounds(current: Options, target: Options) -> tuple[Options, ...]:
    """The options that all members get one after the other, one set each round.

    While members differ, none may wait less long for a heartbeat than the others take
    to send one: it would elect a new leader again and again. So where both change a
    lot, the longer election timeout goes first, or last.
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
    """Of a change of options, for a database of so many bytes."""
    target = apply_option_changes(spec.options, changes)
    if target == dict(spec.options) and with_settings(spec, container) == spec:
        text = say("The cluster already has these options.")
        yield Problem(field="options", code="options_unchanged", text=text)
        return
    yield from option_problems(target, Version.parse(spec.version))
    yield from quota_problems(target, db_size)


def quota_problems(options: Options, db_size: int) -> Iterator[Problem]:
    """One member with a quota below its data stops all writes."""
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
