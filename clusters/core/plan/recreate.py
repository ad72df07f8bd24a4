"""Plans that recreate members one at a time, keeping their data.

They apply new options or container settings, or roll such a change back.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, hand_over_steps, member_step
from clusters.core.plan.join import image_steps
from clusters.core.plan.lifecycle import get_start_step_kinds
from clusters.core.plan.membership import quorum_check, with_target_members
from clusters.core.plan.order import in_sequence
from clusters.core.plan.turns import Turn
from clusters.core.plan.writes import verify_writes
from clusters.core.reconfiguration.options import QUOTA, plan_option_rounds
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say

_ROLLING_BACK = say("rolling back the change")


def with_new_settings(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the first round's options and new container
    settings.
    """
    all_rounds = plan_option_rounds(
        spec.options, request.get("options_then", spec.options)
    )
    target = replace(spec, **request.get("container_then", {}))
    return replace(
        with_target_members(target, request),
        options=all_rounds[0],
        rounds=all_rounds,
        has_new_image=target.image != spec.image,
        has_new_quota=all_rounds[-1].get(QUOTA) != spec.options.get(QUOTA),
    )


def plan_configure(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    check = quorum_check(spec)
    images = (s for host in spec.hosts for s in image_steps(spec, host, observed))
    verify = [verify_writes(spec)] if spec.has_new_quota else []
    return in_sequence((check, *images, *round_steps(spec, observed), *verify))


def recreate_rollback_target(
    current: ClusterSpec, _planned: ClusterSpec, stopped: Collection[str]
) -> ClusterSpec:
    """Return the current definition, targeting the members already changed.

    The member stopped last comes first, because it may still be down.
    """
    return replace(current, named=tuple(stopped))


def turn_rollback_target(
    current: ClusterSpec, planned: ClusterSpec, turn: Turn
) -> ClusterSpec:
    """Return the definition that one member had before the given turn."""
    options = planned.rounds[turn.number - 2] if turn.number > 1 else current.options
    return replace(current, options=options, named=(turn.member,))


def plan_recreate_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_sequence(recreate_rollback_steps(spec, observed))


def recreate_rollback_steps(
    spec: ClusterSpec, observed: ObservedCluster, cause: Text = _ROLLING_BACK
) -> Iterator[Step]:
    """Yield the steps for the targeted members.

    An unreachable host delays no member before its own, and may have an instance.
    """
    lost = {name for name, host in observed.hosts.items() if not host.facts.usable}
    for host in dict.fromkeys(m.host for m in spec.about if m.host not in lost):
        yield from image_steps(spec, host, observed)
    for member in spec.about:
        if member.host in lost:
            yield from image_steps(spec, member.host, observed)
            yield from _hand_over_steps(spec, member)
            yield member_step(member, StepKind.REMOVE_MEMBER, cause)
        yield from recreate_steps(spec, member, observed, cause)


def round_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    cause = say("applying the new settings")
    for number in range(len(spec.rounds)):
        for member in spec.about:
            round_observed = observed if number == 0 else None
            yield from recreate_steps(spec, member, round_observed, cause)
        yield Step(
            kind=StepKind.COMMIT_OPTIONS,
            target=spec.name,
            cause=say("all members use these settings"),
        )


def recreate_steps(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster | None,
    cause: Text,
) -> Iterator[Step]:
    """Yield steps that recreate a member; without `observed`, it is assumed to
    exist.
    """
    if observed is None or _has_instance(spec, member, observed):
        yield from _hand_over_steps(spec, member)
        yield member_step(member, StepKind.STOP_MEMBER, cause)
        yield member_step(
            member, StepKind.REMOVE_MEMBER, say("recreating the member (data is kept)")
        )
    yield member_step(member, StepKind.CREATE_MEMBER, cause)
    if member.is_stopped:
        return
    start, wait = get_start_step_kinds(member)
    yield member_step(member, start, cause)
    yield member_step(member, wait, say("the member must serve again"))
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically once it serves")
        yield member_step(member, StepKind.SET_RESTART_POLICY, cause)


def _hand_over_steps(spec: ClusterSpec, member: MemberSpec) -> Iterator[Step]:
    if member.role == Role.VOTER and not member.is_stopped:
        yield from hand_over_steps(spec, member)


def _has_instance(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> bool:
    host = observed.hosts.get(member.host)
    return host is not None and spec.instance(member) in host.instances
