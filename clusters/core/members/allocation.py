"""Allocation of names, hosts, ports and addresses for new members."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from ipaddress import IPv4Address

from clusters.core.clients.advertising import inherit_advertised_host
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.topology import LAST_PORT, PEER_OFFSET, free_block
from clusters.core.hosts.publishing import new_member_address
from clusters.core.hosts.spread import spread_members
from clusters.core.members.eligibility import get_default_hosts, get_eligible_hosts
from clusters.core.names import default_member_names, is_dns_label
from clusters.core.network.urls import parse_url
from clusters.core.plan.replace import next_volume
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import say

_NUMBERED = re.compile(r"(.*?)(\d+)")


def allocate_members(
    spec: ClusterSpec,
    count: int,
    candidates: Mapping[str, HostCandidate],
    *,
    hosts: Sequence[str] = (),
    name: str = "",
    predecessors: Sequence[MemberSpec] = (),
) -> tuple[MemberSpec, ...]:
    """Return `count` new members, assigned to `hosts` round-robin.

    Without `hosts`, each goes to the cluster's zone and host with the fewest members.
    Each gets the ports of its predecessor, if they are free on its machine.
    """
    names = (name,) if name else tuple(_names(spec, count))
    occupied = [member.host for member in spec.peers]
    hosts = hosts or spread_members(
        count, get_default_hosts(spec, candidates) or spec.hosts, candidates, occupied
    )
    allocated: dict[str, set[int]] = {}
    addresses = [m.address for m in spec.members if m.address]
    found = []
    for number, chosen in enumerate(names):
        host = candidates[hosts[number % len(hosts)]]
        on_machine = allocated.setdefault(host.machine, set())
        taken = {*host.leased, *on_machine}
        old = predecessors[number] if predecessors else None
        if old and taken.isdisjoint((old.client_port, old.peer_port)):
            client, peer = old.client_port, old.peer_port
        else:
            client, peer = _ports(spec, host.name, taken)
        on_machine.update((client, peer))
        address = _next_address(addresses) if addresses else ""
        addresses += [address] if address else []
        member = MemberSpec(
            name=chosen,
            host=host.name,
            client_port=client,
            peer_port=peer,
            role=Role.LEARNER,
            address=address,
            volume=_volume(spec, chosen),
            counts=False,
            published_address=new_member_address(spec, host),
        )
        advertised = inherit_advertised_host(spec, member, candidates)
        found.append(replace(member, advertised_host=advertised))
    return tuple(found)


def allocate_for_peer_url(
    spec: ClusterSpec, url: str, candidates: Mapping[str, HostCandidate]
) -> MemberSpec | None:
    """Return a member for a peer URL that was added to etcd manually.

    Return None if the panel cannot run a member at that URL.
    """
    address = parse_url(url)
    if address is None:
        return None
    if spec.is_published:
        eligible = get_eligible_hosts(spec, candidates)
        hosts = [host for host in eligible if candidates[host].address == address.host]
        if not hosts:
            return None
        found = allocate_members(spec, 1, candidates, hosts=hosts)[0]
    elif not spec.capabilities.networks:
        found = allocate_members(spec, 1, candidates)[0]
    elif is_dns_label(address.host):
        found = allocate_members(spec, 1, candidates, name=address.host)[0]
    else:
        return None
    if not spec.peers_by_name(found):
        found = replace(found, peer_port=address.port)
    return found if spec.peer_url(found) == url else None


def _names(spec: ClusterSpec, count: int) -> Iterator[str]:
    """Yield names in the existing pattern, skipping those with retained data."""
    taken = {m.name for m in spec.members} | {old.member for old in spec.old_data}
    last = _NUMBERED.fullmatch(spec.peers[-1].name)
    start = last[1] if last else default_member_names(1)[0].rstrip("1")
    number = 0
    while count:
        number += 1
        if (name := f"{start}{number}") not in taken:
            count -= 1
            yield name


def _ports(spec: ClusterSpec, host: str, taken: Collection[int]) -> tuple[int, int]:
    """Return a free port pair, next to those of the other members if possible."""
    last = max((m.client_port for m in spec.on(host)), default=LAST_PORT)
    for client in range(last + 1, min(last + PEER_OFFSET, LAST_PORT - PEER_OFFSET)):
        pair = client, client + PEER_OFFSET
        if not set(pair).intersection(taken):
            return pair
    block = free_block(1, taken)
    if block is None:
        text = say("{host} has no free range of ports left.", host=host)
        raise SpecError([Problem(field="hosts", code="ports_used_up", text=text)])
    return block[0]


def _next_address(taken: Sequence[str]) -> str:
    return str(max(map(IPv4Address, taken)) + 1)


def _volume(spec: ClusterSpec, name: str) -> str:
    """Return "" for the default volume, or a new name if that one holds old data."""
    retained = {old.volume for old in spec.old_data}
    default = f"{spec.name}-{name}-data"
    volume = default
    while volume in retained:
        volume = next_volume(volume)
    return "" if volume == default else volume
