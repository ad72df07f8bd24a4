"""Relocation of members from unreachable hosts to usable ones.

Nothing can be read from the old host, so a member keeps only its name.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from clusters.core.members.allocation import allocate_members
from clusters.core.plan.definition import with_member
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, ClusterSpec, MemberSpec


@dataclass(frozen=True, kw_only=True, slots=True)
class Relocation:
    """A cluster with `unreachable` hosts, and the hosts its members could move to.

    `hosts` were chosen by the user. `connected` hosts are known to be on the members'
    external network. `machines` maps each host to its machine's address, which is empty
    for the panel's own machine.
    """

    spec: ClusterSpec
    unreachable: Collection[str]
    candidates: Mapping[str, HostCandidate]
    hosts: Sequence[str] = ()
    connected: Collection[str] = ()
    machines: Mapping[str, str] = field(default_factory=dict)

    @property
    def moving_members(self) -> tuple[MemberSpec, ...]:
        """Return the members on unreachable hosts."""
        return tuple(m for m in self.spec.peers if m.host in self.unreachable)

    @property
    def remaining_hosts(self) -> frozenset[str]:
        """Return the hosts whose members do not move."""
        return frozenset(
            m.host for m in self.spec.peers if m.host not in self.unreachable
        )

    @property
    def shares_bridge(self) -> bool:
        """Return whether the members' network is limited to a single engine."""
        return self.spec.capabilities.networks and self.spec.owns_network

    @property
    def usable(self) -> tuple[str, ...]:
        """Return the hosts that a user may choose."""
        return tuple(
            name
            for name, candidate in sorted(self.candidates.items())
            if candidate.kind == self.spec.host_kind
            and name not in self.unreachable
            and candidate.facts is not None
            and candidate.facts.usable
        )

    @property
    def eligible_hosts(self) -> tuple[str, ...]:
        """Return the hosts that the panel chooses from automatically."""
        if self.shares_bridge:
            is_free = not self.remaining_hosts
            return tuple(h for h in self.usable if is_free or h in self.remaining_hosts)
        if self.spec.capabilities.networks:
            known = self.remaining_hosts.union(self.connected)
            return tuple(h for h in self.usable if h in known)
        return self.usable


def relocate_members(relocation: Relocation) -> ClusterSpec:
    """Return the definition with the members moved to their new hosts.

    They go to the chosen hosts round-robin, or else to those with the fewest members. A
    member keeps its ports if they are free: clients find it sooner, and the old member
    cannot take them if it returns on the same machine.
    """
    spec, candidates = relocation.spec, dict(relocation.candidates)
    load = Counter(m.host for m in spec.peers if m.host in relocation.remaining_hosts)
    for number, member in enumerate(relocation.moving_members):
        host = _choose_host(relocation, number, load)
        load[host] += 1
        moved = _move_member(spec, member, host, candidates)
        spec = with_member(spec, moved)
        pair = moved.client_port, moved.peer_port
        leased = {**candidates[host].leased, **dict.fromkeys(pair, spec.name)}
        candidates[host] = replace(candidates[host], leased=leased)
    return replace(
        spec, bind_address=relocated_bind_address(relocation, spec) or spec.bind_address
    )


def relocated_bind_address(relocation: Relocation, target: ClusterSpec) -> str | None:
    """Return the bind address for `target`, or None if it spans several machines."""
    now = {relocation.machines.get(host, "") for host in target.hosts}
    before = {relocation.machines.get(host, "") for host in relocation.spec.hosts}
    if now == before:
        return relocation.spec.bind_address
    if len(now) > 1:
        return None
    known = {LOOPBACK, ANY_ADDRESS} if now == {""} else ()
    bound = relocation.spec.bind_address
    return bound if bound in known else now.pop() or LOOPBACK


def _choose_host(relocation: Relocation, number: int, load: Counter[str]) -> str:
    if relocation.hosts:
        return relocation.hosts[number % len(relocation.hosts)]
    if relocation.shares_bridge and load:
        return next(iter(load))

    def rank(host: str) -> tuple[int, bool, str]:
        """Prefer hosts with few members, then those that need no pull."""
        facts = relocation.candidates[host].facts
        return load[host], not (facts and facts.versions), host

    return min(relocation.eligible_hosts, key=rank)


def _move_member(
    spec: ClusterSpec,
    member: MemberSpec,
    host: str,
    candidates: Mapping[str, HostCandidate],
) -> MemberSpec:
    found = allocate_members(spec, 1, candidates, hosts=(host,), name=member.name)[0]
    moved = replace(
        member,
        host=host,
        # An address on the cluster's own network is still free on another engine.
        address=member.address if spec.owns_network else found.address,
    )
    if _ports_are_free(spec, member, candidates[host]):
        return moved
    return replace(moved, client_port=found.client_port, peer_port=found.peer_port)


def _ports_are_free(
    spec: ClusterSpec, member: MemberSpec, candidate: HostCandidate
) -> bool:
    """Return whether the member's ports are unallocated on the host's machine."""
    others = {
        port for port, cluster in candidate.leased.items() if cluster != spec.name
    }
    for other in spec.members:
        if other.name != member.name:
            others |= {other.client_port, other.peer_port}
    return others.isdisjoint((member.client_port, member.peer_port))
