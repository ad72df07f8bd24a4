"""Reallocation of member ports that turn out to be in use."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from clusters.core.etcd.topology import free_block
from clusters.core.request import ClusterRequest
from clusters.core.spec import ClusterSpec, MemberSpec


def can_reallocate_ports(request: ClusterRequest) -> bool:
    """Return whether the panel chose any ports; those set by a user never change."""
    return not (request.client_ports and request.peer_ports)


def reallocate_ports(
    spec: ClusterSpec, request: ClusterRequest, taken: Mapping[str, Collection[int]]
) -> ClusterSpec | None:
    """Move members to the next free port block on each host in `taken`.

    `taken` maps hosts to the ports to avoid. Return None if a host has no free block.
    """
    members = list(spec.members)
    for host, ports in taken.items():
        named = {*request.client_ports, *request.peer_ports}
        block = free_block(len(spec.members), {*ports, *named})
        if block is None:
            return None
        members = [
            _with_ports(member, request, pair) if member.host == host else member
            for member, pair in zip(members, block, strict=True)
        ]
    return replace(spec, members=tuple(members))


def _with_ports(
    member: MemberSpec, request: ClusterRequest, pair: tuple[int, int]
) -> MemberSpec:
    client, peer = pair
    return replace(
        member,
        client_port=member.client_port if request.client_ports else client,
        peer_port=member.peer_port if request.peer_ports else peer,
    )
