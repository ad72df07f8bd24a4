"""Validation of the hosts, addresses and ports of a request.

Members are spread over zones and hosts; ports are checked per host.
"""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from clusters.core.capabilities import HostCapabilities
from clusters.core.errors import Problem, field_problem
from clusters.core.etcd.topology import (
    BLOCK_MEMBERS,
    FIRST_PORT,
    LAST_PORT,
    member_ports,
)
from clusters.core.hosts.default_host import no_host_problems
from clusters.core.hosts.publishing import (
    host_address_problems,
    is_published_request,
    no_tls_problem,
)
from clusters.core.hosts.spread import spread_members
from clusters.core.hosts.validation import (
    drained_host_problems,
    exposed_address_problem,
    mixed_hosts_problem,
    unknown_host_problem,
    unusable_host_problems,
    with_loopback_caveat,
    worker_problems,
)
from clusters.core.request import ClusterRequest, HostCandidate, capabilities_of
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, ClusterSpec
from clusters.core.text import Text, say

_OBJECT = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,127}")

# Those of every machine. They can be bound, but accept no connection.
_BROADCAST_ADDRESSES = {
    str(ipaddress.ip_network(network).broadcast_address)
    for network in ("127.0.0.0/8", "0.0.0.0/0")
}


def placement_problems(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Yield all problems with the request's hosts, bind address and ports."""
    yield from _host_problems(request, candidates)
    chosen = [candidates[name] for name in unique_hosts(request) if name in candidates]
    is_one_kind = len({candidate.kind for candidate in chosen}) == 1
    is_published = is_one_kind and is_published_request(request, chosen)
    if is_published:
        yield from _publishing_problems(request, chosen, candidates)
    yield from _address_problems(request, chosen, is_published=is_published)
    yield from _distinct(_port_problems(request, candidates))


def unique_hosts(request: ClusterRequest) -> tuple[str, ...]:
    """Return the request's hosts in assignment order, without duplicates."""
    return tuple(dict.fromkeys(request.hosts))


def member_hosts(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate], count: int
) -> tuple[str, ...]:
    """Return the host of each of the first `count` members."""
    return spread_members(count, unique_hosts(request), candidates)


def no_network_message(capabilities: HostCapabilities) -> Text:
    """Explain that members outside containers have no network settings."""
    if capabilities.local:
        return say("Processes on this machine have no network of their own.")
    return say("Members on a systemd host have no network of their own.")


def is_object_name(name: str) -> bool:
    """Return whether Docker accepts the name for a network or volume."""
    return _OBJECT.fullmatch(name) is not None


def _host_problems(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    if not request.hosts:
        yield from no_host_problems(candidates)
        yield from _usable_problems(tuple(candidates.values()))
        return
    names = unique_hosts(request)
    for name in names:
        if name not in candidates:
            yield unknown_host_problem(name, candidates)
    chosen = [candidates[name] for name in names if name in candidates]
    yield from _usable_problems(chosen)
    kinds = {candidate.kind for candidate in chosen}
    if len(kinds) > 1:
        yield mixed_hosts_problem(kinds)
    yield from worker_problems(chosen)
    yield from _process_problems(request, capabilities_of(chosen))
    yield from _network_problems(request, chosen)


def _usable_problems(chosen: Sequence[HostCandidate]) -> Iterator[Problem]:
    for candidate in chosen:
        yield from unusable_host_problems(candidate)
        yield from drained_host_problems(candidate)


def _publishing_problems(
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
    candidates: Mapping[str, HostCandidate],
) -> Iterator[Problem]:
    # An unusable host has no detected address; its own problem says more.
    usable = [host for host in chosen if host.facts is None or host.facts.usable]
    problems = tuple(host_address_problems(usable))
    yield from problems
    if not (problems or request.tls) and len(usable) == len(chosen):
        count = min(max(request.size + request.extra_members, 1), BLOCK_MEMBERS)
        used = member_hosts(request, candidates, count)
        yield no_tls_problem(host.address for host in chosen if host.name in used)


def _process_problems(
    request: ClusterRequest, capabilities: HostCapabilities
) -> Iterator[Problem]:
    if request.network and not capabilities.networks:
        text = no_network_message(capabilities)
        yield field_problem("network", "network_on_processes", text)
    if request.image and not capabilities.images:
        text = say(
            "Processes on this machine run an installed etcd, not an image. Choose a "
            "version instead."
        )
        if not capabilities.local:
            text = say(
                "Members on a systemd host run an etcd release, not an image. Choose a "
                "version instead."
            )
        yield field_problem("image", "image_on_processes", text)


def _network_problems(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> Iterator[Problem]:
    if request.network and not is_object_name(request.network):
        text = say("Use letters, digits, dots, hyphens and underscores.")
        yield field_problem("network", "network_invalid", text)
    engines = [
        candidate for candidate in chosen if candidate.capabilities.needs_overlay
    ]
    if len(engines) > 1 and not (
        request.network or is_published_request(request, engines)
    ):
        text = say(
            "Members on several engines need a network that spans them. Choose an "
            "attachable overlay network."
        )
        yield field_problem("network", "network_missing", text)


def invalid_address_problems(bind_address: str) -> Iterator[Problem]:
    """Yield a problem unless the bind address is an IPv4 address that hosts have."""
    try:
        address = ipaddress.ip_address(bind_address)
    except ValueError:
        text = say("Use an IP address of the host, such as 127.0.0.1.")
        yield field_problem("bind_address", "address_invalid", text)
        return
    if address.version != 4:  # noqa: PLR2004 (IPv4)
        text = say("Use an IPv4 address.")
        yield field_problem("bind_address", "address_invalid", text)
    elif address.is_multicast or str(address) in _BROADCAST_ADDRESSES:
        text = say("Use an IP address of the host, such as 127.0.0.1.")
        yield field_problem("bind_address", "address_invalid", text)


def _address_problems(
    request: ClusterRequest, chosen: Sequence[HostCandidate], *, is_published: bool
) -> Iterator[Problem]:
    if problems := tuple(invalid_address_problems(request.bind_address)):
        yield from problems
        return
    address = ipaddress.ip_address(request.bind_address)
    if is_published and str(address) not in {LOOPBACK, ANY_ADDRESS}:
        text = say(
            "The members cannot bind to {address}: each publishes its ports on the "
            "address of its own machine. Leave the bind address at its default, or use "
            "0.0.0.0 for all interfaces.",
            address=str(address),
        )
        yield field_problem("bind_address", "bind_address_unusable", text)
    elif not (address.is_loopback or request.tls):
        problem = exposed_address_problem(
            str(address), "bind_address", offers_tls=not request.is_store
        )
        yield with_loopback_caveat(problem, chosen)


def _port_problems(
    request: ClusterRequest, candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    count = request.size + request.extra_members
    longest = max(len(request.client_ports), len(request.peer_ports))
    placed = min(max(longest, count), BLOCK_MEMBERS) if longest else 0
    hosts = member_hosts(request, candidates, placed)
    is_spread = _have_own_machines(hosts[:count], candidates)
    first_named: dict[tuple[str, int], str] = {}
    for field, given in (
        ("client_ports", request.client_ports),
        ("peer_ports", request.peer_ports),
    ):
        ports = member_ports(given, min(count, placed)) if is_spread else given
        if ports and len(ports) != count:
            yield _count_problem(field, len(given), count)
        for index, port in enumerate(ports):
            host = hosts[index % len(hosts)]
            yield from _one_port_problems(field, port, candidates.get(host))
            if (host, port) in first_named:
                text = _duplicate_port_message(
                    port, same_list=first_named[host, port] == field
                )
                yield field_problem(field, "port_twice", text)
            first_named.setdefault((host, port), field)


def new_client_port_problems(
    spec: ClusterSpec, ports: Sequence[int], candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Validate the client ports that the members of a cluster are to take."""
    field, taken = "client_ports", set()
    if _have_own_machines([member.host for member in spec.members], candidates):
        ports = member_ports(ports, len(spec.members))
    if len(ports) != len(spec.members):
        yield _count_problem(field, len(ports), len(spec.members))
        return
    for member, port in zip(spec.members, ports, strict=True):
        host = candidates[member.host]
        if port != member.client_port:
            yield from _one_port_problems(field, port, host)
        if (host.machine, port) in taken:
            text = _duplicate_port_message(port, same_list=True)
            yield field_problem(field, "port_twice", text)
        taken.add((host.machine, port))


def _have_own_machines(
    hosts: Sequence[str], candidates: Mapping[str, HostCandidate]
) -> bool:
    """Return whether members on these hosts can all use the same ports."""
    machines = {candidates[h].machine if h in candidates else h for h in hosts}
    return len(machines) == len(hosts)


def _distinct(problems: Iterable[Problem]) -> Iterator[Problem]:
    """Report the fault of a port that all members share only once."""
    yield from {(p.field, str(p.text)): p for p in problems}.values()


def _count_problem(field: str, count: int, size: int) -> Problem:
    text = say(
        "Ports: {count}, members: {size}. Enter one port per member.",
        count=count,
        size=size,
    )
    if count == 1:
        reason = say("One port for all needs a separate machine for each member.")
        text = say("{first} {then}", first=text, then=reason)
    return field_problem(field, "ports_count", text)


def _duplicate_port_message(port: int, *, same_list: bool) -> Text:
    if same_list:
        return say("Port {port} is listed twice.", port=port)
    return say("Port {port} is used as both a client port and a peer port.", port=port)


def _one_port_problems(
    field: str, port: int, candidate: HostCandidate | None
) -> Iterator[Problem]:
    if not FIRST_PORT <= port <= LAST_PORT:
        text = say(
            "Port {port} is outside {low}-{high}. The system may use higher ports for "
            "outgoing connections.",
            port=port,
            low=FIRST_PORT,
            high=LAST_PORT,
        )
        yield field_problem(field, "port_out_of_range", text)
    if candidate is not None and port in candidate.leased:
        text = say(
            "The cluster {cluster} already uses port {port} on {host}.",
            port=port,
            host=candidate.name,
            cluster=candidate.leased[port],
        )
        yield field_problem(field, "port_leased", text)
