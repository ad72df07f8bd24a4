"""Members join and leave, lead, stop and start: one step after the other.

Who joins comes first, so that there are enough voters when others leave.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, on
from clusters.core.plan.definition import with_member
from clusters.core.plan.discovery import dns_renewal_steps
from clusters.core.plan.joining import entering_steps, image_steps
from clusters.core.plan.order import in_turn
from clusters.core.plan.planner import how_to_start
from clusters.core.plan.replacing import replacement_steps, with_replacement
from clusters.core.plan.snapshots import copy_steps, with_copy_first
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say


def about(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """The definition, with the members that `request` names as those it is about."""
    return with_copy_first(replace(spec, named=tuple(request["members"])), request)


def with_stopped(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """The same, and they stay stopped."""
    spec = about(spec, request)
    for member in spec.about:
        spec = with_member(spec, replace(member, is_stopped=True))
    return spec


def plan_change(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Let in whoever waits to join, then let go whoever is named."""
    joining = [m for m in spec.peers if not m.counts and m.name not in spec.named]
    check = Step(
        kind=StepKind.CHECK_CHANGE,
        target=spec.name,
        cause=say("the cluster must keep its quorum"),
    )
    images = (
        step
        for host in dict.fromkeys(member.host for member in joining)
        for step in image_steps(spec, host, observed)
    )
    entering = (step for member in joining for step in entering_steps(spec, member))
    copies = copy_steps(spec)
    return in_turn((check, *images, *copies, *entering, *_leaving(spec, observed)))


def aligned(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """The definition and the member list as one: `members` of the definition are gone
    from the list, `again` are to be in it, and `strangers` are not."""
    for name in request["again"]:
        spec = with_replacement(spec, {"member": name})
    return replace(about(spec, request), strangers=tuple(request["strangers"]))


def plan_align(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Let go whom nobody has asked for, and let in again who is missing."""
    strangers = (
        Step(
            kind=StepKind.REMOVE_UNKNOWN_MEMBER,
            target=identity,
            cause=say("not in the cluster's configuration"),
        )
        for identity in spec.strangers
    )
    again = (
        step
        for member in spec.peers
        if member.waits_to_join and member.counts
        for step in replacement_steps(spec, member, observed)
    )
    return in_turn((*strangers, *again, *plan_change(spec, observed)))


def plan_way_back(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Let go whoever a change that did not succeed has let in."""
    return in_turn(_leaving(spec, observed, is_way_back=True))


def with_way_back(
    now: ClusterSpec, planned: ClusterSpec, _stopped: Collection[str]
) -> ClusterSpec:
    """The definition from which an unfinished change is taken back.

    Whoever does not vote yet goes. So does one voter more if their number would stay
    even: a crash there is twice as likely, and none is survived.
    """
    going = [member.name for member in now.peers if not member.counts]
    voters = [member.name for member in now.peers if member.counts]
    if len(voters) % 2 == 0 and len(voters) != planned.size:
        next_one = (name for name in planned.named if name in voters)
        going.append(next(next_one, voters[-1]))
    return replace(now, named=tuple(going))


def plan_lead(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("requested")
    return in_turn(on(member, StepKind.MOVE_LEADER, cause) for member in spec.about)


def plan_stop(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return in_turn(step for member in spec.about for step in _stopping(member))


def plan_start(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_turn(
        step for member in spec.about for step in _starting(spec, member, observed)
    )


def plan_restart(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_turn(
        step
        for member in spec.about
        for step in (*_stopping(member), *_starting(spec, member, observed))
    )


def _leaving(
    spec: ClusterSpec, observed: ObservedCluster, *, is_way_back: bool = False
) -> Iterator[Step]:
    """etcd ends a member that it forgets: its engine must not start it again."""
    cause = say("the member is being removed")
    if is_way_back:
        cause = say("rolling back the change")
    for member in spec.about:
        host = observed.hosts.get(member.host)
        is_there = host is not None and host.facts.usable
        yield on(member, StepKind.HAND_OVER, say("shortens the pause in writes"))
        if is_there and spec.capabilities.restarts_members:
            yield on(member, StepKind.UNSET_RESTART_POLICY, cause)
        yield on(member, StepKind.LEAVE_CLUSTER, cause)
        if is_there:
            yield on(member, StepKind.REMOVE_MEMBER, cause)
        if is_there and is_way_back and member.role == Role.LEARNER:
            yield on(
                member, StepKind.REMOVE_VOLUME, say("the member never became a voter")
            )
        yield on(member, StepKind.FORGET_MEMBER, cause)
    if spec.about or any(not member.counts for member in spec.peers):
        yield from dns_renewal_steps(spec, observed)


def _stopping(member: MemberSpec) -> Iterator[Step]:
    if member.role == Role.VOTER:
        yield on(member, StepKind.HAND_OVER, say("shortens the pause in writes"))
    yield on(member, StepKind.STOP_MEMBER, say("requested"))


def _starting(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    cause: Text = say("requested")
    host = observed.hosts.get(member.host)
    if host is None or spec.instance(member) not in host.instances:
        yield on(member, StepKind.CREATE_MEMBER, say("missing, but its data is intact"))
    start, wait = how_to_start(member)
    yield on(member, start, cause)
    yield on(member, wait, say("the member must serve again"))
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically once it serves")
        yield on(member, StepKind.SET_RESTART_POLICY, cause)
