"""Make members anew with their data, one after the other.

They get other options or other containers, or are again as they were before.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.option_changes import QUOTA, rounds
from clusters.core.plan import Plan, Step, StepKind, on
from clusters.core.plan.joining import image_steps
from clusters.core.plan.membership import about
from clusters.core.plan.order import in_turn
from clusters.core.plan.planner import how_to_start
from clusters.core.plan.turns import Turn
from clusters.core.plan.writes import verify_writes
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say


def configured(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """The definition with the options of the first round, and other containers."""
    all_rounds = rounds(spec.options, request.get("options_then", spec.options))
    then = replace(spec, **request.get("container_then", {}))
    return replace(
        about(then, request),
        options=all_rounds[0],
        rounds=all_rounds,
        has_new_image=then.image != spec.image,
        has_new_quota=all_rounds[-1].get(QUOTA) != spec.options.get(QUOTA),
    )


def plan_configure(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    check = Step(
        kind=StepKind.CHECK_CHANGE,
        target=spec.name,
        cause=say("the cluster must keep its quorum"),
    )
    images = (s for host in spec.hosts for s in image_steps(spec, host, observed))
    verify = [verify_writes(spec)] if spec.has_new_quota else []
    return in_turn((check, *images, *_rounds(spec, observed), *verify))


def as_before(
    now: ClusterSpec, _planned: ClusterSpec, stopped: Collection[str]
) -> ClusterSpec:
    """The definition as it still is, for the members that are different by now.
    Who was stopped last may not have come back, so it is the first."""
    return replace(now, named=tuple(stopped))


def one_as_before(now: ClusterSpec, planned: ClusterSpec, turn: Turn) -> ClusterSpec:
    """The definition as it was for one member before this turn of it."""
    options = planned.rounds[turn.number - 2] if turn.number > 1 else now.options
    return replace(now, options=options, named=(turn.member,))


def plan_as_before(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_turn(steps_as_before(spec, observed))


def steps_as_before(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    cause = say("rolling back the change")
    for host in dict.fromkeys(member.host for member in spec.about):
        yield from image_steps(spec, host, observed)
    for member in spec.about:
        yield from renewing_steps(spec, member, observed, cause)


def _rounds(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    cause = say("applying the new settings")
    for number in range(len(spec.rounds)):
        for member in spec.about:
            seen = observed if number == 0 else None
            yield from renewing_steps(spec, member, seen, cause)
        yield Step(
            kind=StepKind.COMMIT_OPTIONS,
            target=spec.name,
            cause=say("all members use these settings"),
        )


def renewing_steps(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster | None,
    cause: Text,
) -> Iterator[Step]:
    """Without `observed` the member is there: an earlier step has made it."""
    if observed is None or _is_there(spec, member, observed):
        if member.role == Role.VOTER and not member.is_stopped:
            yield on(member, StepKind.HAND_OVER, say("shortens the pause in writes"))
        yield on(member, StepKind.STOP_MEMBER, cause)
        yield on(
            member, StepKind.REMOVE_MEMBER, say("recreating the member (data is kept)")
        )
    yield on(member, StepKind.CREATE_MEMBER, cause)
    if member.is_stopped:
        return
    start, wait = how_to_start(member)
    yield on(member, start, cause)
    yield on(member, wait, say("the member must serve again"))
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically once it serves")
        yield on(member, StepKind.SET_RESTART_POLICY, cause)


def _is_there(spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster) -> bool:
    host = observed.hosts.get(member.host)
    return host is not None and spec.instance(member) in host.instances
