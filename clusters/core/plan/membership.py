"""Sequential plans that add, remove, stop and start members or move the leader.

Members are added first, so that enough voters remain when others leave.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.etcd.topology import quorum
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, hand_over_steps, member_step
from clusters.core.plan.definition import with_member
from clusters.core.plan.discovery import dns_refresh_steps
from clusters.core.plan.hosts import host_release_steps, host_setup_steps
from clusters.core.plan.join import join_steps
from clusters.core.plan.lifecycle import get_start_step_kinds, is_member_running
from clusters.core.plan.order import in_sequence
from clusters.core.plan.replace import replacement_steps, with_replacement
from clusters.core.plan.snapshots import safety_snapshot_steps, with_safety_snapshot
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import say


def with_target_members(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the request's members as the operation's targets."""
    named, absent = tuple(request["members"]), tuple(request.get("absent", ()))
    return with_safety_snapshot(replace(spec, named=named, absent=absent), request)


def with_stopped(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the request's members targeted and marked stopped."""
    spec = with_target_members(spec, request)
    for member in spec.about:
        spec = with_member(spec, replace(member, is_stopped=True))
    return spec


def plan_membership_change(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan adding the waiting members, then removing the targeted ones."""
    joining = [
        m for m in spec.peers if not m.counts_toward_size and m.name not in spec.named
    ]
    check = quorum_check(spec)
    setup = host_setup_steps(spec, joining, observed)
    entering = (step for member in joining for step in join_steps(spec, member))
    copies = safety_snapshot_steps(spec)
    return in_sequence(
        (check, *setup, *copies, *entering, *leave_steps(spec, observed))
    )


def with_alignment(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition for aligning it with etcd's member list.

    In `request`, `members` are dropped from the definition, `again` are added to etcd
    again, and `strangers` are unknown members to remove from etcd.
    """
    for name in request["again"]:
        spec = with_replacement(spec, {"member": name})
    return replace(
        with_target_members(spec, request), strangers=tuple(request["strangers"])
    )


def plan_align(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan removing unknown members and adding missing ones again."""
    removals = (
        Step(
            kind=StepKind.REMOVE_UNKNOWN_MEMBER,
            target=identity,
            cause=say("not in the cluster's configuration"),
        )
        for identity in spec.strangers
    )
    rejoins = (
        step
        for member in spec.peers
        if member.waits_to_join and member.counts_toward_size
        for step in replacement_steps(spec, member, observed)
    )
    return in_sequence((*removals, *rejoins, *plan_membership_change(spec, observed)))


def plan_membership_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan removing the members that a failed change added."""
    return in_sequence(leave_steps(spec, observed, is_rollback=True))


def membership_rollback_target(
    current: ClusterSpec, planned: ClusterSpec, _stopped: Collection[str]
) -> ClusterSpec:
    """Return the definition for rolling back an unfinished membership change.

    Members that do not vote yet are removed. So is one voter if the count would stay
    even, which makes a failure more likely without tolerating more.
    """
    leaving = [member.name for member in current.peers if not member.counts_toward_size]
    voters = [member.name for member in current.peers if member.counts_toward_size]
    if len(voters) % 2 == 0 and len(voters) != planned.size:
        next_one = (name for name in planned.named if name in voters)
        leaving.append(next(next_one, voters[-1]))
    return replace(current, named=tuple(leaving))


def plan_move_leader(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("takes over as the leader")
    return in_sequence(
        member_step(member, StepKind.MOVE_LEADER, cause) for member in spec.about
    )


def plan_stop(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return in_sequence(step for one in spec.about for step in _stop_steps(spec, one))


def plan_start(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_sequence(_start_steps(spec, spec.about, observed))


def plan_restart(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Restart the absent members together, then the others one at a time.

    An absent member may serve again only once another one does.
    """
    absent = [member for member in spec.about if member.name in spec.absent]
    steps: list[Step] = []
    for member in absent:
        host = observed.hosts.get(member.host)
        if host is not None and is_member_running(spec, member, host):
            steps += _stop_steps(spec, member)
    steps += _start_steps(spec, absent, observed)
    for member in spec.about:
        if member not in absent:
            steps += _stop_steps(spec, member)
            steps += _start_steps(spec, [member], observed)
    return in_sequence(steps)


def leave_steps(
    spec: ClusterSpec, observed: ObservedCluster, *, is_rollback: bool = False
) -> Iterator[Step]:
    """Yield the steps that remove the targeted members.

    A removed member exits, so its restart policy is unset first.
    """
    cause = say("the member is being removed")
    if is_rollback:
        cause = say("rolling back the change")
    for member in spec.about:
        host = observed.hosts.get(member.host)
        is_reachable = host is not None and host.facts.usable
        yield from hand_over_steps(spec, member)
        if is_reachable and spec.capabilities.restarts_members:
            yield member_step(member, StepKind.UNSET_RESTART_POLICY, cause)
        yield member_step(member, StepKind.LEAVE_CLUSTER, cause)
        if is_reachable:
            yield member_step(member, StepKind.REMOVE_MEMBER, cause)
        if is_reachable and is_rollback and member.role == Role.LEARNER:
            yield member_step(
                member, StepKind.REMOVE_VOLUME, say("the member never became a voter")
            )
        yield member_step(member, StepKind.FORGET_MEMBER, cause)
    if spec.about or any(not member.counts_toward_size for member in spec.peers):
        yield from dns_refresh_steps(spec, observed)
    yield from host_release_steps(spec, spec.about, observed)


def _stop_steps(spec: ClusterSpec, member: MemberSpec) -> Iterator[Step]:
    if member.role == Role.VOTER and member.name not in spec.absent:
        yield from hand_over_steps(spec, member)
    yield member_step(member, StepKind.STOP_MEMBER, say("its data is kept"))


def _start_steps(
    spec: ClusterSpec, members: Collection[MemberSpec], observed: ObservedCluster
) -> Iterator[Step]:
    """Start the members, and wait for them unless too few others run."""
    for member in members:
        host = observed.hosts.get(member.host)
        if host is None or spec.instance(member) not in host.instances:
            yield member_step(
                member, StepKind.CREATE_MEMBER, say("missing, but its data is intact")
            )
        cause = say("rejoins with its own data")
        yield member_step(member, get_start_step_kinds(member)[0], cause)
    voters = {member.name for member in spec.voters if member.counts_toward_size}
    present = voters - set(spec.absent).difference(spec.named)
    for member in members:
        if len(present) >= quorum(len(voters)):
            _, wait = get_start_step_kinds(member)
            yield member_step(member, wait, say("the member must serve again"))
        if spec.capabilities.restarts_members:
            cause = say("restarts automatically once it serves")
            yield member_step(member, StepKind.SET_RESTART_POLICY, cause)


def quorum_check(spec: ClusterSpec) -> Step:
    cause = say("the cluster must keep its quorum")
    return Step(kind=StepKind.CHECK_CHANGE, target=spec.name, cause=cause)
