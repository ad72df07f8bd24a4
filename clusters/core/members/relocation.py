"""Relocation of members from unreachable hosts, and to their hosts' new addresses.

Nothing can be read from an unreachable host, so its members keep only their names.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from clusters.core.clients.advertising import choose_advertised_host
from clusters.core.errors import Problem
from clusters.core.health.addresses import find_new_address
from clusters.core.hosts.publishing import spans_machines
from clusters.core.hosts.spread import choose_host
from clusters.core.members.allocation import allocate_members
from clusters.core.members.eligibility import address_problems
from clusters.core.plan.definition import with_member
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, ClusterSpec, MemberSpec


@dataclass(frozen=True, kw_only=True, slots=True)
class Relocation:
    """A cluster with `unreachable` hosts, and the hosts its members could move to.

    `hosts` were chosen by the user. `connected` hosts are known to be on the members'
    external network. `machines` maps each host to its machine's address, which is empty
    for the panel's own machine. `has_lost_bind_address` means that members have failed
    to listen on the bind address of a cluster that is not published.
    """

    spec: ClusterSpec
    unreachable: Collection[str]
    candidates: Mapping[str, HostCandidate]
    hosts: Sequence[str] = ()
    connected: Collection[str] = ()
    machines: Mapping[str, str] = field(default_factory=dict)
    has_lost_bind_address: bool = False

    @property
    def moving_members(self) -> tuple[MemberSpec, ...]:
        """Return the members on unreachable hosts."""
        return tuple(m for m in self.spec.peers if m.host in self.unreachable)

    @property
    def new_addresses(self) -> dict[str, str]:
        """Return the new address of each member whose reachable host has one."""
        return {
            m.name: address
            for m in self.spec.peers
            if m.host not in self.unreachable
            and m.host in self.candidates
            and (
                address := find_new_address(
                    m.published_address, self.candidates[m.host].address
                )
            )
        }

    @property
    def new_bind_address(self) -> str:
        """Return the address of the members' machine if it replaces a lost one."""
        if self.unreachable or not self.has_lost_bind_address:
            return ""
        address, *others = {self.candidates[h].address for h in self.spec.hosts}
        return "" if others else find_new_address(self.spec.bind_address, address)

    @property
    def remaining_hosts(self) -> frozenset[str]:
        """Return the hosts whose members do not move."""
        return frozenset(
            m.host for m in self.spec.peers if m.host not in self.unreachable
        )

    @property
    def is_published(self) -> bool:
        """Return whether the members will advertise the addresses of their machines.

        A cluster from one machine does if the user chooses several for it.
        """
        chosen = (self.candidates[h] for h in self.hosts if h in self.candidates)
        can_spread = self.spec.owns_network and not self.remaining_hosts
        return self.spec.is_published or (can_spread and spans_machines(chosen))

    @property
    def shares_bridge(self) -> bool:
        """Return whether the members' network is limited to a single engine."""
        has_bridge = self.spec.capabilities.networks and self.spec.owns_network
        return has_bridge and not self.is_published

    @property
    def needs_one_host(self) -> bool:
        """Return whether the members reach one another only on a single host."""
        has_overlay = self.spec.capabilities.networks and not self.spec.owns_network
        return not (self.is_published or has_overlay)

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
            and not candidate.is_drained
        )

    @property
    def eligible_hosts(self) -> tuple[str, ...]:
        """Return the hosts that the panel chooses from automatically."""
        if self.needs_one_host:
            is_free = not self.remaining_hosts
            return tuple(h for h in self.usable if is_free or h in self.remaining_hosts)
        known = self.remaining_hosts.union(self.connected)
        return tuple(
            host
            for host in self.usable
            if (self.spec.owns_network or host in known)
            and not any(self.address_problems(host))
        )

    def address_problems(self, host: str) -> Iterator[Problem]:
        """Check that the other members could dial a member on this host."""
        if self.is_published:
            others = self.remaining_hosts.union(self.hosts)
            yield from address_problems(self.candidates[host], others, self.candidates)


def relocate_members(relocation: Relocation) -> ClusterSpec:
    """Return the definition with the members at their new hosts and addresses.

    They go to the chosen hosts round-robin, or else to the zones and hosts with the
    fewest members.
    """
    spec, candidates = relocation.spec, dict(relocation.candidates)
    for name, address in relocation.new_addresses.items():
        spec = with_member(spec, replace(spec.member(name), published_address=address))
    occupied = [m.host for m in spec.peers if m.host in relocation.remaining_hosts]
    for number, member in enumerate(relocation.moving_members):
        host = _choose_host(relocation, number, occupied)
        occupied.append(host)
        moved = place_member(spec, member, host, candidates)
        spec = with_member(spec, moved)
        pair = moved.client_port, moved.peer_port
        leased = {**candidates[host].leased, **dict.fromkeys(pair, spec.name)}
        candidates[host] = replace(candidates[host], leased=leased)
    if relocation.is_published:
        return _with_published_addresses(spec, candidates)
    address = relocated_bind_address(relocation, spec) or spec.bind_address
    return _with_current_hosts(relocation, replace(spec, bind_address=address))


def _with_current_hosts(relocation: Relocation, spec: ClusterSpec) -> ClusterSpec:
    """Keep members from using the address of a machine that they have left."""
    before, machines = relocation.spec, relocation.candidates
    if (spec.hosts, spec.bind_address) == (before.hosts, before.bind_address):
        return spec
    members = tuple(
        replace(m, advertised_host=choose_advertised_host(spec, m, machines))
        if m.advertised_host and not spec.advertises_container(m)
        else m
        for m in (replace(one, bind_address="") for one in spec.members)
    )
    return replace(spec, members=members)


def relocated_bind_address(relocation: Relocation, target: ClusterSpec) -> str | None:
    """Return the bind address for `target`, or None if it spans several machines."""
    now = {relocation.machines.get(host, "") for host in target.hosts}
    before = {relocation.machines.get(host, "") for host in relocation.spec.hosts}
    if now == before:
        return relocation.new_bind_address or relocation.spec.bind_address
    if len(now) > 1:
        return None
    known = {LOOPBACK, ANY_ADDRESS} if now == {""} else ()
    bound = relocation.spec.bind_address
    return bound if bound in known else now.pop() or LOOPBACK


def _with_published_addresses(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> ClusterSpec:
    """Publish all members, including those that an unfinished spread had left out."""
    members = tuple(
        replace(m, published_address=m.published_address or candidates[m.host].address)
        for m in spec.members
    )
    # Any other bind address belongs to the machine that is gone.
    bind_address = ANY_ADDRESS if spec.bind_address == ANY_ADDRESS else LOOPBACK
    return replace(spec, members=members, bind_address=bind_address)


def _choose_host(relocation: Relocation, number: int, occupied: Sequence[str]) -> str:
    if relocation.hosts:
        return relocation.hosts[number % len(relocation.hosts)]
    if relocation.needs_one_host and occupied:
        return occupied[0]

    def needs_pull(host: str) -> bool:
        facts = relocation.candidates[host].facts
        return not (facts and facts.versions)

    eligible = sorted(relocation.eligible_hosts, key=needs_pull)
    return choose_host(eligible, occupied, relocation.candidates)


def place_member(
    spec: ClusterSpec,
    member: MemberSpec,
    host: str,
    candidates: Mapping[str, HostCandidate],
) -> MemberSpec:
    """Return the member with its location on another host.

    It keeps its ports if they are free: clients find it sooner, and the old member
    cannot take them if it returns on the same machine.
    """
    found = allocate_members(spec, 1, candidates, hosts=(host,), name=member.name)[0]
    moved = replace(
        member,
        host=host,
        # An address on the cluster's own network is still free on another engine.
        address=member.address if spec.owns_network else found.address,
        published_address=found.published_address,
        advertised_host=found.advertised_host,
    )
    if _ports_are_free(spec, moved, candidates):
        return moved
    return replace(moved, client_port=found.client_port, peer_port=found.peer_port)


def _ports_are_free(
    spec: ClusterSpec, member: MemberSpec, candidates: Mapping[str, HostCandidate]
) -> bool:
    """Return whether the member's ports are unallocated on the host's machine."""
    candidate = candidates[member.host]
    others = {
        port for port, cluster in candidate.leased.items() if cluster != spec.name
    }
    for other in spec.members:
        is_apart = (
            spec.is_published and candidates[other.host].machine != candidate.machine
        )
        if other.name != member.name and not is_apart:
            others |= {other.client_port, other.peer_port}
    return others.isdisjoint((member.client_port, member.peer_port))
