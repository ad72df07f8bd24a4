"""The endpoints at which a client reaches a cluster, by where the client runs.

Every address that is handed out names this cluster only: a loopback address is given
for one machine, and a container gets the names that are unique on its engine.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from clusters.core.clients.advertising import find_network_address, get_container_name
from clusters.core.etcd.access import Endpoint
from clusters.core.network.urls import is_loopback
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, CLIENT_PORT, ClusterSpec, MemberSpec
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.core.tls_state import TlsMode

# Docker's name for the network of the machine itself.
HOST_NETWORK = "host"
ENABLE_HOST_NETWORK = say(
    "In Docker Desktop, that needs 4.34 or newer and the setting “Enable host "
    "networking”."
)


class ClientLocation(StrEnum):
    """Where a client runs: on the members' machine, in a container there, or not."""

    MACHINE = "machine"
    CONTAINER = "container"
    REMOTE = "remote"


@dataclass(frozen=True, kw_only=True, slots=True)
class LocationAccess:
    """The endpoints for one location, or the `reason` for none and its `cure`.

    `note` says where exactly they work. `network` is the Docker network that a
    container must join, if any. `allows_auto_sync` means that the client URLs which the
    members advertise work there too. `cure_address` is the bind address that the cure
    sets, if it is one.
    """

    location: ClientLocation
    endpoints: tuple[Endpoint, ...] = ()
    note: Text = NOTHING
    network: str = ""
    allows_auto_sync: bool = False
    reason: Text = NOTHING
    cure: Text = NOTHING
    cure_address: str = ""

    @property
    def urls(self) -> tuple[str, ...]:
        return tuple(endpoint.url for endpoint in self.endpoints)


def access_by_location(
    spec: ClusterSpec,
    machines: Mapping[str, HostCandidate],
    excluded: Collection[str] = (),
) -> Mapping[ClientLocation, LocationAccess]:
    """Return the access to a managed cluster from each location.

    `machines` has its hosts. The ports of `excluded` members belong to other programs.
    """
    voters = _with_one_scheme(spec, [m for m in spec.voters if m.name not in excluded])
    if not voters:
        reason = say("Other programs use the ports of all members.")
        advice = say("Stop those programs, then start the members.")
        return {
            location: LocationAccess(location=location, reason=reason, cure=advice)
            for location in ClientLocation
        }
    remote = _from_another_machine(spec, voters, machines)
    machine = _from_machine(spec, voters, machines, remote)
    container = _from_container(spec, voters, machine, remote)
    if _in_panel_container(spec, machines) and not remote.endpoints:
        # Neither the host's network nor another bind address leads into it.
        remote = LocationAccess(
            location=ClientLocation.REMOTE,
            reason=say("The members are processes in the panel's container."),
            cure=say(
                "Create a cluster on a Docker or SSH host ({command}).",
                command="etcdpanel cluster create",
            ),
        )
        container = replace(remote, location=ClientLocation.CONTAINER)
    # A client also follows the URLs of members that it was not given.
    advertised = {spec.advertised_client(member).address for member in voters}

    def with_auto_sync(access: LocationAccess) -> LocationAccess:
        known = {one.address for one in (*access.endpoints, *remote.endpoints)}
        return replace(access, allows_auto_sync=advertised <= known and not excluded)

    return {one.location: with_auto_sync(one) for one in (machine, container, remote)}


def widest_location(spec: ClusterSpec) -> ClientLocation:
    """Return the farthest location from which the members accept connections."""
    if not all(is_loopback(spec.bind_address_of(member)) for member in spec.members):
        return ClientLocation.REMOTE
    has_network = spec.capabilities.networks
    return ClientLocation.CONTAINER if has_network else ClientLocation.MACHINE


def describe_old_engines(
    spec: ClusterSpec, machines: Mapping[str, HostCandidate]
) -> Text:
    """Say on which hosts other machines may reach the members' loopback ports."""
    closed = {m.host for m in spec.members if is_loopback(spec.bind_address_of(m))}
    facts = {host: machines[host].facts for host in closed if host in machines}
    old = sorted(
        host for host, one in facts.items() if one and one.leaks_loopback_ports
    )
    if not old:
        return NOTHING
    return say(
        "Other machines on the same network segment may reach these ports too, because "
        "Docker Engine is older than 28 on {hosts}.",
        hosts=", ".join(old),
    )


def describe_access(spec: ClusterSpec, machines: Mapping[str, HostCandidate]) -> Text:
    """Say where clients can reach the cluster, for a plan or a result."""
    access = access_by_location(spec, machines)
    remote = access[ClientLocation.REMOTE]
    if remote.endpoints:
        addresses = ", ".join(dict.fromkeys(one.host for one in remote.endpoints))
        return _describe_open(spec, addresses)
    if widest_location(spec) == ClientLocation.REMOTE:
        return say("{first} {then}", first=remote.reason, then=remote.cure)
    return _describe_loopback(spec, machines)


def _describe_loopback(
    spec: ClusterSpec, machines: Mapping[str, HostCandidate]
) -> Text:
    machine = describe_machine(spec, machines)
    neighbors = describe_old_engines(spec, machines)
    if any(spec.tls_of(member).mode != TlsMode.ON for member in spec.members):
        return join_sentences(_describe_plain(spec, machine), neighbors)
    if neighbors:
        text = say(
            "Clients with a certificate can connect from {machine}, and from "
            "containers on the network {network}.",
            machine=machine,
            network=spec.network_name,
        )
        return join_sentences(text, neighbors)
    if spec.capabilities.networks:
        return say(
            "Only programs on {machine} and containers on the network {network} can "
            "connect.",
            machine=machine,
            network=spec.network_name,
        )
    return say("Only programs on {machine} can connect.", machine=machine)


def _describe_plain(spec: ClusterSpec, machine: Text | str) -> Text:
    if spec.capabilities.networks:
        return say(
            "Any program or web page on {machine}, and any container on the network "
            "{network}, can connect.",
            machine=machine,
            network=spec.network_name,
        )
    return say("Any program or web page on {machine} can connect.", machine=machine)


def _describe_open(spec: ClusterSpec, addresses: str) -> Text:
    modes = {spec.tls_of(member).mode for member in spec.members}
    if modes == {TlsMode.ON}:
        return say(
            "Clients with a certificate can connect from every machine that "
            "reaches {addresses}.",
            addresses=addresses,
        )
    if spec.tls.mode == TlsMode.MIXED:
        return say(
            "Every machine that reaches {addresses} can connect without a "
            "certificate, because plain HTTP is still accepted. Finish enabling "
            "TLS ({command}).",
            addresses=addresses,
            command=f"etcdpanel tls finish {spec.name}",
        )
    return say(
        "Every machine that reaches {addresses} can connect to the members.",
        addresses=addresses,
    )


def describe_machine(
    spec: ClusterSpec, machines: Mapping[str, HostCandidate]
) -> Text | str:
    """Name the members' machine, which need not be the reader's."""
    if _in_panel_container(spec, machines):
        return say("the panel's container")
    if all(host in machines and not machines[host].machine for host in spec.hosts):
        return say("the panel's machine")
    return ", ".join(spec.hosts)


def _with_one_scheme(spec: ClusterSpec, voters: list[MemberSpec]) -> list[MemberSpec]:
    """Return the members with TLS, or all if none has it; clients cannot mix them."""
    return [m for m in voters if spec.tls_of(m).client_scheme == "https"] or voters


def _from_another_machine(
    spec: ClusterSpec,
    voters: Sequence[MemberSpec],
    machines: Mapping[str, HostCandidate],
) -> LocationAccess:
    access = LocationAccess(location=ClientLocation.REMOTE)
    endpoints = tuple(
        replace(spec.published_client(member), host=address)
        for member in voters
        if (address := find_network_address(spec, member, machines))
    )
    if endpoints:
        return replace(access, endpoints=endpoints)
    if widest_location(spec) == ClientLocation.REMOTE:
        host = voters[0].host
        reason = say(
            "The members listen on all interfaces, but the address at which other "
            "machines reach {host} is not known.",
            host=host,
        )
        advice = say(
            "Set the host's advertise address ({command}).",
            command=f"etcdpanel host set {host} --advertise-address ADDRESS",
        )
        return replace(access, reason=reason, cure=advice)
    reason = say(
        "The members listen only on {address} of {machine}.",
        address=spec.bind_address,
        machine=describe_machine(spec, machines),
    )
    if neighbors := describe_old_engines(spec, machines):
        text = say(
            "The members' ports are published on {address} of {machine}.",
            address=spec.bind_address,
            machine=describe_machine(spec, machines),
        )
        reason = join_sentences(text, neighbors)
    address = ANY_ADDRESS  # any other one would close the current endpoints
    advice = say(
        "Change the bind address to {address} ({command}).",
        address=address,
        command=f"etcdpanel cluster set {spec.name} --bind-address {address}",
    )
    return replace(access, reason=reason, cure=advice, cure_address=address)


def _from_machine(
    spec: ClusterSpec,
    voters: Sequence[MemberSpec],
    machines: Mapping[str, HostCandidate],
    remote: LocationAccess,
) -> LocationAccess:
    if not _is_one_machine(spec, machines):
        # On each machine, the loopback ports of the others may be another cluster's.
        return replace(remote, location=ClientLocation.MACHINE)
    endpoints = tuple(map(spec.published_client, voters))
    note = NOTHING
    if any(is_loopback(endpoint.host) for endpoint in endpoints):
        note = say(
            "These endpoints work only on {machine}.",
            machine=describe_machine(spec, machines),
        )
    if neighbors := describe_old_engines(spec, machines):
        text = say(
            "Use these endpoints on {machine}.",
            machine=describe_machine(spec, machines),
        )
        note = join_sentences(text, neighbors)
    return LocationAccess(
        location=ClientLocation.MACHINE, endpoints=endpoints, note=note
    )


def _from_container(
    spec: ClusterSpec,
    voters: Sequence[MemberSpec],
    machine: LocationAccess,
    remote: LocationAccess,
) -> LocationAccess:
    location = ClientLocation.CONTAINER
    if all(spec.peers_by_name(m) and get_container_name(spec, m) for m in spec.members):
        endpoints = tuple(
            replace(spec.published_client(m), host=spec.instance(m), port=CLIENT_PORT)
            for m in voters
        )
        note = say(
            "These endpoints work only in containers on the network {network}.",
            network=spec.network_name,
        )
        return LocationAccess(
            location=location, endpoints=endpoints, network=spec.network_name, note=note
        )
    if remote.endpoints or not machine.endpoints:
        return replace(remote, location=location)
    way = say("The container must use the host's network.")
    note = join_sentences(machine.note, way, ENABLE_HOST_NETWORK)
    return replace(machine, location=location, network=HOST_NETWORK, note=note)


def _in_panel_container(
    spec: ClusterSpec, machines: Mapping[str, HostCandidate]
) -> bool:
    known = (machines[host].facts for host in spec.hosts if host in machines)
    return any(facts and facts.in_panel_container for facts in known)


def _is_one_machine(spec: ClusterSpec, machines: Mapping[str, HostCandidate]) -> bool:
    return len({machines[h].machine if h in machines else h for h in spec.hosts}) == 1
