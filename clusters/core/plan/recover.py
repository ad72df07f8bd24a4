"""Plan that recovers a cluster after the permanent loss of most members.

Members on unreachable hosts move to other hosts, and the others get the address that
their host has now.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.backups.manifest import OWN_SNAPSHOT
from clusters.core.observed import ObservedCluster, RunState
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_phases
from clusters.core.plan.paths import path_check_steps
from clusters.core.plan.restore import (
    collect_old_data,
    point_steps,
    restore_phases,
    with_restore,
)
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say

# The member fields that change when a member moves to another host.
LOCATION_FIELDS = (
    *("host", "client_port", "peer_port"),
    *("address", "published_address", "advertised_host"),
)


def get_changed_locations(
    before: ClusterSpec, after: ClusterSpec
) -> dict[str, dict[str, Any]]:
    """Return the `places` of a request: the new location of each member that moves."""
    return {
        member.name: {name: getattr(member, name) for name in LOCATION_FIELDS}
        for member in after.members
        if member != before.member(member.name)
    }


def with_recovery(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition of the recovered cluster.

    Its data comes from the surviving members, or from a snapshot if there are none,
    to which the change log is applied if the request has a `point`. With
    `compares_log`, the log replaces the survivors' data if it has more.
    Members with a new host or address get the locations in the request's `places`.
    """
    locations = request.get("places", {})
    # An interrupted change of the bind address may have named a machine that is gone.
    reset: dict[str, Any] = {"bind_address": ""} if "bind_address" in request else {}
    members = (replace(m, **reset, **locations.get(m.name, {})) for m in spec.members)
    address = request.get("bind_address", spec.bind_address)
    moved = replace(spec, members=tuple(members), bind_address=address)
    target = replace(
        with_restore(moved, {"snapshot": OWN_SNAPSHOT, **request}),
        version=request.get("version", spec.version),
        compares_log="compares_log" in request,
    )
    renumbered = tuple(
        (new.name, new.published_address)
        for old, new in zip(spec.members, target.members, strict=True)
        if old.host == new.host and old.published_address != new.published_address
    )
    # Unreachable hosts are tried once more before their data is abandoned.
    return replace(
        target, old_data=collect_old_data(spec, target), publishes=renumbered
    )


def plan_recovery(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan a restore, preceded by checks of the new hosts and addresses."""
    cause = say("new host for members whose host is unreachable")
    checks = [
        Step(kind=StepKind.CHECK_HOST, target=host, host=host, cause=cause)
        for host in _new_hosts(spec)
    ]
    pulls, *restore = restore_phases(spec, observed)
    unproven = [m for m in spec.peers if _needs_path_check(spec, m, observed)]
    steps = point_steps(spec, observed)
    paths = path_check_steps(spec, unproven)
    return in_phases((checks, pulls, paths, *([step] for step in steps), *restore))


def _needs_path_check(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> bool:
    """Return whether the member's address is new, or may be why it is stopped.

    An engine does not list its machine's addresses, so only a probe can tell.
    """
    if member.name in dict(spec.publishes) or not _has_old_data_on_host(spec, member):
        return True
    host = observed.hosts.get(member.host)
    instance = host.instances.get(spec.instance(member)) if host else None
    is_stopped = instance is not None and instance.state == RunState.EXITED
    return spec.in_containers and is_stopped


def _new_hosts(spec: ClusterSpec) -> tuple[str, ...]:
    """Return the hosts whose members all moved there."""
    return tuple(
        host
        for host in spec.hosts
        if not any(_has_old_data_on_host(spec, member) for member in spec.on(host))
    )


def _has_old_data_on_host(spec: ClusterSpec, member: MemberSpec) -> bool:
    """Return whether the member has old data on its planned host."""
    return any((d.member, d.host) == (member.name, member.host) for d in spec.old_data)
