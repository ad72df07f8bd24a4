"""Steps that give running members another address, one at a time, keeping their IDs.

A member listens on the new address before etcd learns its new peer URL, so the URL is
known to work. It is awaited only afterwards: if it has fallen far behind, it needs a
snapshot, which the leader sends to the listed URL.
"""

from collections.abc import Iterator
from dataclasses import replace

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Step, StepKind, hand_over_steps, member_step
from clusters.core.plan.definition import with_member
from clusters.core.plan.endpoints import client_wait_steps
from clusters.core.plan.lifecycle import get_start_step_kinds
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import say


def publish_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    """Yield the remaining steps for each member in `spec.publishes`."""
    for name, address in spec.publishes:
        old = spec.member(name)
        new = replace(old, published_address=address)
        after = with_member(spec, new)
        yield from client_wait_steps(spec, after)
        yield from address_steps(spec, old, new, observed)
        spec = after


def address_steps(
    spec: ClusterSpec, old: MemberSpec, new: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    """Yield the remaining steps until a member serves with the addresses of `new`."""
    cause = say("switching to {endpoint}", endpoint=spec.endpoint(new))
    host = observed.hosts.get(old.host)
    exists = host is not None and spec.instance(old) in host.instances
    is_recreated = get_launch_addresses(spec, old) != get_launch_addresses(spec, new)
    is_peer = old.role != Role.PROXY
    if exists and is_recreated:
        if is_peer:
            yield from hand_over_steps(spec, old)
        yield member_step(old, StepKind.STOP_MEMBER, cause)
        yield member_step(
            old, StepKind.REMOVE_MEMBER, say("recreating the member (data is kept)")
        )
    if old != new:
        yield member_step(old, StepKind.COMMIT_ADDRESS, say("the member keeps its ID"))
    if is_recreated or not exists:
        yield member_step(old, StepKind.CREATE_MEMBER, cause)
    start, wait = get_start_step_kinds(old)
    yield member_step(old, start, cause)
    if is_peer:
        cause = say("peers reach it at {url}", url=spec.peer_url(new))
        yield member_step(old, StepKind.UPDATE_PEER_URL, cause)
    yield member_step(old, wait, say("the member must serve again"))
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically once it serves")
        yield member_step(old, StepKind.SET_RESTART_POLICY, cause)


def get_launch_addresses(spec: ClusterSpec, member: MemberSpec) -> tuple[str, ...]:
    """Return the addresses in the member's launch settings."""
    return spec.bind_address_of(member), spec.peer_url(member), spec.client_url(member)
