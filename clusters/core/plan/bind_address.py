"""Plans that change the bind address of a running cluster, one member at a time.

Each member keeps an address of its own from its turn until the last step gives the
cluster that address. A member that still has one may be unfinished, so a later plan
checks it again.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.etcd.topology import quorum
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, member_step
from clusters.core.plan.join import image_steps
from clusters.core.plan.lifecycle import restartable_members
from clusters.core.plan.membership import with_target_members
from clusters.core.plan.order import in_sequence
from clusters.core.plan.publish import address_steps
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say


def get_address_fields(spec: ClusterSpec, member: MemberSpec) -> dict[str, str]:
    """Return the fields that give a member the addresses that it has in `spec`."""
    return {
        "bind_address": spec.requested_bind_address(member),
        "published_address": member.published_address,
        "advertised_host": member.advertised_host,
    }


def with_next_bind_address(
    spec: ClusterSpec, request: Mapping[str, Any]
) -> ClusterSpec:
    """Return the definition with the addresses that the plan puts into effect."""
    return replace(
        with_target_members(spec, request),
        next_bind_address=request.get("bind_address_then", ""),
        rebinds=request.get("rebinds", {}),
    )


def plan_bind_address(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan the check after the downloads, because its probe runs the members' image."""
    hosts = dict.fromkeys(member.host for member in spec.about)
    cause = say("the machine must have the address, and the ports must be free")
    check = Step(kind=StepKind.CHECK_CHANGE, target=spec.name, cause=cause)
    return in_sequence(
        (
            *(step for host in hosts for step in image_steps(spec, host, observed)),
            *([check] if spec.about else []),
            *_rolling_steps(spec, observed),
        )
    )


def bind_rollback_target(
    current: ClusterSpec, planned: ClusterSpec, stopped: Collection[str]
) -> ClusterSpec:
    """Return the definition that leads the changed members back to their addresses.

    The member stopped last comes first, because it may still be down.
    """
    former = {m.name: get_address_fields(planned, m) for m in planned.members}
    changed = (
        member.name
        for member in current.members
        if member.name in planned.named
        and get_address_fields(current, member) != former[member.name]
    )
    named = tuple(dict.fromkeys((*stopped, *changed)))
    return replace(
        current,
        named=named,
        next_bind_address=current.bind_address,
        rebinds={name: former[name] for name in named},
    )


def plan_bind_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan the rollback. An unreachable host delays no member before its own."""
    hosts = dict.fromkeys(m.host for m in spec.about if not _is_lost(m, observed))
    images = (step for host in hosts for step in image_steps(spec, host, observed))
    starts = _quorum_steps(spec, observed)
    return in_sequence((*images, *starts, *_rolling_steps(spec, observed)))


def _quorum_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    """Start the members that a reboot has ended: a peer URL changes only with a quorum.

    The first member to roll back is left out, because it may be unable to start.
    """
    down = [
        member
        for member in restartable_members(spec, observed)
        if member in spec.voters
        and member not in spec.about[:1]
        and spec.instance(member) in observed.hosts[member.host].instances
    ]
    if len(spec.voters) - len(down) < quorum(len(spec.voters)):
        cause = say("stopped, but its data is intact")
        yield from (member_step(one, StepKind.START_MEMBER, cause) for one in down)


def _rolling_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    target = spec.as_published()
    for member in spec.about:
        if _is_lost(member, observed):  # it may have an instance
            yield from image_steps(spec, member.host, observed)
            cause = say("recreating the member (data is kept)")
            yield member_step(member, StepKind.REMOVE_MEMBER, cause)
        yield from address_steps(spec, member, target.member(member.name), observed)
    cause = say("the bind address is {address}", address=spec.next_bind_address)
    yield Step(kind=StepKind.COMMIT_ADDRESS, target=spec.name, cause=cause)


def _is_lost(member: MemberSpec, observed: ObservedCluster) -> bool:
    return not observed.hosts[member.host].facts.usable
