"""Plan that replaces a member with a new one of the same name.

The old member is removed first: etcd adds no member while a voter is down, and a member
that returned without its data would have forgotten its votes. The new one joins as a
learner, so it votes only after copying the data from the others.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, member_step
from clusters.core.plan.definition import with_member
from clusters.core.plan.join import image_steps, join_steps
from clusters.core.plan.order import in_sequence
from clusters.core.spec import ClusterSpec, MemberSpec, OldData, Role
from clusters.core.text import say

_NUMBERED = re.compile(r"(.*-data)-(\d+)")


def with_replacement(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the member named in `request` replaced.

    An unfinished earlier attempt is continued if `request` says so or if the new member
    has not joined yet.
    """
    old = spec.member(request["member"])
    if old.waits_to_join or request.get("continue"):
        return spec
    volume = spec.volume(old)
    new = replace(
        old,
        role=Role.LEARNER,
        etcd_id="",
        initial_cluster="",
        volume=next_volume(volume),
    )
    old_data = OldData(member=old.name, host=old.host, volume=volume)
    return replace(with_member(spec, new), old_data=(*spec.old_data, old_data))


def plan_replace(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan the replacement sequentially, as each step relies on the previous one."""
    return in_sequence(
        step
        for member in spec.members
        if member.role == Role.LEARNER and member.counts
        for step in _checked_replacement_steps(spec, member, observed)
    )


def next_volume(name: str) -> str:
    """Return the next volume name: `shop-etcd1-data-2` follows the first."""
    numbered = _NUMBERED.fullmatch(name)
    if numbered is None:
        return f"{name}-2"
    return f"{numbered[1]}-{int(numbered[2]) + 1}"


def _checked_replacement_steps(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    cause = say("the other members must keep a quorum")
    yield member_step(member, StepKind.CHECK_MEMBER, cause)
    yield from replacement_steps(spec, member, observed)


def replacement_steps(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    """Yield steps that remove what is left of the old member and add the new one."""
    yield from image_steps(spec, member.host, observed)
    if member.waits_to_join:
        yield member_step(
            member, StepKind.REMOVE_MEMBER, say("a new member replaces it")
        )
        cause = say("etcd adds a member only after the old one has left")
        yield member_step(member, StepKind.LEAVE_CLUSTER, cause)
    yield from join_steps(spec, member)
