"""Where members go whose hosts are away: to hosts that are there.

Nobody can ask the old host for anything, so all of a member is new at its new place;
only its name stays.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from clusters.core.newcomers import allocate_members
from clusters.core.plan.definition import with_member
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, ClusterSpec, MemberSpec


@dataclass(frozen=True, kw_only=True, slots=True)
class Relocation:
    """A cluster of which some hosts are `unreachable`, and where its members could go.

    `hosts` are those that a person named. `connected` are known to be on the network
    that somebody else made for the members. `machines` has the address of the machine
    of each host, which is empty for that of the panel.
    """

    spec: ClusterSpec
    unreachable: Collection[str]
    candidates: Mapping[str, HostCandidate]
    hosts: Sequence[str] = ()
    connected: Collection[str] = ()
    machines: Mapping[str, str] = field(default_factory=dict)

    @property
    def moving_members(self) -> tuple[MemberSpec, ...]:
        """The members that cannot be made anew where they were."""
        return tuple(m for m in self.spec.peers if m.host in self.unreachable)

    @property
    def remaining_hosts(self) -> frozenset[str]:
        """The hosts on which members stay."""
        return frozenset(
            m.host for m in self.spec.peers if m.host not in self.unreachable
        )

    @property
    def shares_bridge(self) -> bool:
        """Whether the members reach one another only on one and the same engine."""
        return self.spec.capabilities.networks and self.spec.owns_network

    @property
    def usable(self) -> tuple[str, ...]:
        """The hosts that a person can name."""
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
        """Those that the panel would choose from."""
        if self.shares_bridge:
            is_free = not self.remaining_hosts
            return tuple(h for h in self.usable if is_free or h in self.remaining_hosts)
        if self.spec.capabilities.networks:
            known = self.remaining_hosts.union(self.connected)
            return tuple(h for h in self.usable if h in known)
        return self.usable


def relocate_members(relocation: Relocation) -> ClusterSpec:
    """The definition with each member where it is to run.

    They go to the hosts that were named in turn; without any, to those with the fewest
    members of the cluster. A member keeps its ports where nobody else has them: clients
    find it sooner, and an old one that comes back on the same machine cannot take them.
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
    """The address at which the members are published `target`: one of the machine that
    they run on. None when they would need several."""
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
        """One that has etcd already needs no pull."""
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
        # An address of the cluster's own network is free on another engine.
        address=member.address if spec.owns_network else found.address,
    )
    if _ports_are_free(spec, member, candidates[host]):
        return moved
    return replace(moved, client_port=found.client_port, peer_port=found.peer_port)


def _ports_are_free(
    spec: ClusterSpec, member: MemberSpec, candidate: HostCandidate
) -> bool:
    """Whether nobody else was lent the ports of a member on the machine of a host."""
    others = {
        port for port, cluster in candidate.leased.items() if cluster != spec.name
    }
    for other in spec.members:
        if other.name != member.name:
            others |= {other.client_port, other.peer_port}
    return others.isdisjoint((member.client_port, member.peer_port))
