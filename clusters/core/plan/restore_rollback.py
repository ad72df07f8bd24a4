"""Rollback of a failed restore, which returns members to their pre-restore data."""

from collections.abc import Collection
from dataclasses import replace

from clusters.core.etcd.topology import quorum
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, member_step
from clusters.core.plan.order import in_phases
from clusters.core.plan.restore import (
    commit_step,
    members_with_instance,
    restart_policy_steps,
    start_phases,
)
from clusters.core.spec import ClusterSpec, MemberSpec, OldData
from clusters.core.text import say


def restore_rollback_target(
    current: ClusterSpec, planned: ClusterSpec, stopped: Collection[str]
) -> ClusterSpec:
    """Return the rollback definition, with the restored volumes marked for removal."""
    known = {old.volume for old in current.old_data}
    known |= {current.volume(member) for member in current.peers}
    new = (
        OldData(member=member.name, host=member.host, volume=planned.volume(member))
        for member in planned.voters
        if planned.volume(member) not in known
    )
    return replace(current, named=tuple(stopped), old_data=(*current.old_data, *new))


def plan_restore_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan restarting the stopped members on their previous data.

    They start together, since none can serve alone. Members whose data was already lost
    stay down. One whose host vanished during the restore may have been created on the
    restored volume: it is removed last, and a repair then recreates it.
    """
    stopped = {member.name for member in spec.about}
    found = members_with_instance(spec, observed)
    existing = [m for m in found if m.name in stopped]
    intact = [m for m in spec.about if _has_data(spec, m, observed)]
    cause = say("rolling back the change")
    started = [member for member in intact if not member.is_stopped]
    awaited = started if len(started) >= quorum(spec.size) else []
    dropped = [
        Step(
            kind=StepKind.REMOVE_OLD_DATA, target=old.volume, host=old.host, cause=cause
        )
        for old in spec.old_data
        if not old.since
    ]
    removals = [
        member_step(member, StepKind.REMOVE_MEMBER, cause) for member in existing
    ]
    waits = [
        member_step(m, StepKind.AWAIT_MEMBER, say("the member must serve again"))
        for m in awaited
    ]
    policies = restart_policy_steps(spec, started)
    restored = {(old.member, old.host) for old in spec.old_data if not old.since}
    vanished = [
        member_step(m, StepKind.REMOVE_MEMBER, cause)
        for m in spec.about
        if (m.name, m.host) in restored and not observed.hosts[m.host].facts.usable
    ]
    return in_phases(
        (removals, *start_phases(intact), policies, vanished, dropped, waits)
    )


def plan_keep_restored(spec: ClusterSpec) -> Plan:
    """Plan keeping the restored data, once its members may have served clients."""
    return in_phases(([commit_step(spec)], restart_policy_steps(spec, spec.voters)))


def _has_data(spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster) -> bool:
    host = observed.hosts.get(member.host)
    volume = host.volumes.get(spec.volume(member)) if host else None
    return volume is not None and volume.holds_data is not False
