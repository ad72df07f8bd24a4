"""Validation of a new bind address for a running cluster."""

from collections.abc import Iterator, Mapping
from ipaddress import IPv4Address

from clusters.core.clients.locations import ClientLocation, widest_location
from clusters.core.errors import Problem, field_problem
from clusters.core.hosts.publishing import host_address_problems
from clusters.core.hosts.validation import (
    PUBLISHED_BEYOND_LOOPBACK,
    exposed_address_problem,
    with_loopback_caveat,
)
from clusters.core.members.bind_address import find_added_ports, with_bind_address
from clusters.core.network.urls import is_loopback
from clusters.core.provisioning.placement import invalid_address_problems
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, BootstrapMode, ClusterSpec
from clusters.core.text import say
from clusters.core.tls_state import TlsMode

FIELD = "bind_address"
CUTS_OFF_CLIENTS = "cuts_off_clients"


def bind_address_errors(
    spec: ClusterSpec, address: str, hosts: Mapping[str, HostCandidate]
) -> tuple[Problem, ...]:
    """Return the errors of the first check that has any."""
    if errors := tuple(invalid_address_problems(address)):
        return errors
    target = with_bind_address(spec, address, hosts)
    return (
        tuple(_address_problems(spec, target, hosts))
        or tuple(_zone_problems(spec, target))
        or tuple(_proxy_problems(spec, target))
    )


def _address_problems(
    spec: ClusterSpec, target: ClusterSpec, hosts: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    address, own = target.bind_address, [hosts[name] for name in spec.hosts]
    is_on_all = {target.bind_address_of(m) for m in target.members} == {address}
    is_specific = address != ANY_ADDRESS and not is_loopback(address)
    if address == spec.bind_address:
        return
    if IPv4Address(address).is_reserved:
        text = say("Use an IP address of the host, such as 127.0.0.1.")
        yield field_problem(FIELD, "address_invalid", text)
    elif target.is_published and address != LOOPBACK and not is_on_all:
        text = say(
            "The members cannot bind to {address}: each publishes its ports on the "
            "address of its own machine. Use 127.0.0.1 for only that address, or "
            "0.0.0.0 for all interfaces.",
            address=address,
        )
        yield field_problem(FIELD, "bind_address_unusable", text)
    elif is_specific and len({host.machine for host in own}) > 1:
        text = say(
            "The members run on several machines, which cannot all have {address}. Use "
            "0.0.0.0 for all interfaces.",
            address=address,
        )
        yield field_problem(FIELD, "bind_address_unusable", text)
    elif not (is_specific or target.is_published or spec.hosts[1:]):
        yield from _panel_problems(own[0], address)
    elif target.is_published and not spec.is_published:
        yield from host_address_problems(own, FIELD)


def _panel_problems(host: HostCandidate, address: str) -> Iterator[Problem]:
    if host.is_loopback_reachable:
        return
    if address == ANY_ADDRESS:  # the members would be published if it had an address
        yield from host_address_problems([host], FIELD)
        return
    text = say(
        "The panel connects to {host} over TCP, so it could not reach members at "
        "{address} of that machine. Connect the host over SSH first.",
        host=host.name,
        address=address,
    )
    yield field_problem(FIELD, "loopback_unreachable", text)


def _zone_problems(spec: ClusterSpec, target: ClusterSpec) -> Iterator[Problem]:
    """Members must stay reachable at the addresses that their DNS records have."""
    if spec.bootstrap != BootstrapMode.DNS_SRV:
        return
    if spec.capabilities.networks:
        if spec.is_published != target.is_published:
            text = say(
                "The members of {name} reach each other by DNS records that would "
                "become wrong. Clone the cluster with this bind address instead "
                "(etcdpanel cluster clone {name} NAME --bind-address IP).",
                name=spec.name,
            )
            yield field_problem(FIELD, "places_in_dns", text)
    elif _moves_ports(spec, target):
        text = say(
            "The members reach each other by the A records of {domain}. Change the "
            "bind address to 0.0.0.0 first, then point the records to {address}, and "
            "then change it to that address.",
            domain=spec.discovery.domain,
            address=target.bind_address,
        )
        yield field_problem(FIELD, "places_in_dns", text)


def _proxy_problems(spec: ClusterSpec, target: ClusterSpec) -> Iterator[Problem]:
    """A proxy asks a member at its former peer URL for the new ones."""
    lost = [
        old
        for old, new in zip(spec.peers, target.peers, strict=True)
        if spec.peer_url(old) != target.peer_url(new)
        and not spec.peers_by_name(old)
        and target.bind_address_of(new) != ANY_ADDRESS
    ]
    if spec.proxies and lost:
        text = say(
            "The proxies of {name} know the members by addresses that would close. "
            "Use 0.0.0.0, which keeps them open.",
            name=spec.name,
        )
        yield field_problem(FIELD, "has_proxies", text)


def _moves_ports(spec: ClusterSpec, target: ClusterSpec) -> bool:
    """Return whether a member changes from one single address to another."""
    return any(p.address != ANY_ADDRESS for p in find_added_ports(spec, target))


def bind_address_warnings(
    spec: ClusterSpec,
    target: ClusterSpec,
    hosts: Mapping[str, HostCandidate],
    *,
    has_authentication: bool,
) -> Iterator[Problem]:
    opened = (port.address for port in find_added_ports(spec, target))
    address = next((one for one in opened if not is_loopback(one)), "")
    if address and spec.tls.mode != TlsMode.ON:
        risk = _exposure_warning(spec, address, has_authentication=has_authentication)
        yield with_loopback_caveat(risk, (hosts[name] for name in spec.hosts))
    if widest_location(spec) == ClientLocation.REMOTE != widest_location(target):
        text = say(
            "Clients on other machines are cut off, and so are containers that use the "
            "machine's address."
        )
        yield Problem(field=FIELD, code=CUTS_OFF_CLIENTS, text=text, can_accept=True)


def other_machine_warnings(
    spec: ClusterSpec, address: str, hosts: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Only warn: machines in separate networks can have the same address."""
    if address in {spec.bind_address, ANY_ADDRESS} or is_loopback(address):
        return
    own = {hosts[name].machine for name in spec.hosts}
    owners = [
        host
        for host in hosts.values()
        if address in {host.address, host.machine, host.facts and host.facts.address}
    ]
    if owners and not any(host.machine in own for host in owners):
        text = say(
            "{address} is the address of {other}, but the members run on {host}. Use "
            "an address of their machine, or 0.0.0.0.",
            address=address,
            other=", ".join(host.name for host in owners),
            host=", ".join(spec.hosts),
        )
        code = "address_of_other_host"
        yield Problem(field=FIELD, code=code, text=text, can_accept=True)


def _exposure_warning(
    spec: ClusterSpec, address: str, *, has_authentication: bool
) -> Problem:
    if has_authentication:
        text = say(
            "TLS is not required, so passwords and keys cross the network unencrypted, "
            "and anyone who can reach {address} can use the peer ports without a "
            "password. Turn on TLS, use 127.0.0.1, or accept this warning.",
            address=address,
        )
    elif spec.tls.mode == TlsMode.MIXED:
        text = say(
            "Anyone who can reach {address} can read and write every key, because "
            "plain HTTP is still accepted. Finish enabling TLS, or accept this "
            "warning.",
            address=address,
        )
    else:
        return exposed_address_problem(address, FIELD, offers_tls=not spec.is_store)
    return Problem(
        field=FIELD, code=PUBLISHED_BEYOND_LOOPBACK, text=text, can_accept=True
    )
