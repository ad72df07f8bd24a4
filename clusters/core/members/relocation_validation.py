"""Validation of moving members away from unreachable hosts."""

from collections.abc import Iterator

from clusters.core.errors import Problem
from clusters.core.hosts.publishing import no_tls_problem
from clusters.core.hosts.validation import (
    drained_host_problems,
    exposed_address_problem,
    other_kind_problem,
    unknown_host_problem,
    unusable_host_problems,
    with_loopback_caveat,
)
from clusters.core.members.relocation import (
    Relocation,
    relocate_members,
    relocated_bind_address,
)
from clusters.core.network.urls import is_ipv4
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, BootstrapMode, Role
from clusters.core.text import Text, say
from clusters.core.tls_state import TlsMode


def relocation_problems(relocation: Relocation) -> Iterator[Problem]:
    """Yield problems with the cluster itself, else with the hosts or the address."""
    for name in relocation.new_addresses:
        yield from relocation.address_problems(relocation.spec.member(name).host)
    if not relocation.moving_members:
        yield from _unneeded_host_problems(relocation)
        return
    found = [*_cluster_problems(relocation)] or [*_host_problems(relocation)]
    yield from found or _address_problems(relocation)


def _unneeded_host_problems(relocation: Relocation) -> Iterator[Problem]:
    names_own_hosts = relocation.remaining_hosts.issuperset(relocation.hosts)
    if relocation.hosts and not (relocation.new_addresses and names_own_hosts):
        text = say(
            "All hosts of {name} are reachable, so its members are not moved.",
            name=relocation.spec.name,
        )
        yield _problem("nobody_moves", text)


def _cluster_problems(relocation: Relocation) -> Iterator[Problem]:
    spec = relocation.spec
    if spec.is_store:
        text = say(
            "{name} is a discovery store: other clusters use its address on {hosts}. "
            "Create another store.",
            name=spec.name,
            hosts=_unreachable_hosts(relocation),
        )
        yield _cluster_problem("store_host_away", text)
    elif spec.bootstrap == BootstrapMode.DNS_SRV:
        text = say(
            "The members discover one another through DNS records that point to "
            "{hosts}. Restore a snapshot as a new cluster instead.",
            hosts=_unreachable_hosts(relocation),
        )
        yield _cluster_problem("places_in_dns", text)
    elif any(
        m.role == Role.PROXY and m.host in relocation.unreachable for m in spec.members
    ):
        text = say(
            "The cluster has proxies on {hosts}, and proxies cannot be moved. Restore "
            "a snapshot as a new cluster instead.",
            hosts=_unreachable_hosts(relocation),
        )
        yield _cluster_problem("proxy_away", text)


def _host_problems(relocation: Relocation) -> Iterator[Problem]:
    if not relocation.hosts and not relocation.eligible_hosts:
        yield _problem("host_missing", _no_host_message(relocation))
    for host in dict.fromkeys(relocation.hosts):
        yield from _single_host_problems(relocation, host)
    if (
        relocation.shares_bridge
        and len(relocation.remaining_hosts.union(relocation.hosts)) > 1
    ):
        text = say(
            "The members share the network {network}, which is on one engine only. "
            "Choose one host for all of them.",
            network=relocation.spec.network_name,
        )
        yield _problem("network_missing", text)


def _single_host_problems(relocation: Relocation, host: str) -> Iterator[Problem]:
    candidate = relocation.candidates.get(host)
    if candidate is None:
        yield unknown_host_problem(host, relocation.candidates)
    elif candidate.kind != relocation.spec.host_kind:
        yield other_kind_problem(relocation.spec, candidate)
    else:
        found = (*unusable_host_problems(candidate), *drained_host_problems(candidate))
        yield from found or relocation.address_problems(host)


def _address_problems(relocation: Relocation) -> Iterator[Problem]:
    """Warn of newly published ports, or check that all members share an address."""
    target = relocate_members(relocation)
    is_plain = relocation.spec.tls.mode != TlsMode.ON
    if relocation.is_published:
        if is_plain and not relocation.spec.is_published:
            yield no_tls_problem(member.published_address for member in target.members)
        return
    address = relocated_bind_address(relocation, target)
    if address is None:
        text = say(
            "The panel reaches all members of a cluster at one address, but {hosts} "
            "are different machines. Choose hosts on one machine.",
            hosts=", ".join(target.hosts),
        )
        yield _problem("several_machines", text)
    elif not is_ipv4(address):
        text = say(
            "The address of {host} is a hostname, but member ports are published on an "
            "IPv4 address. Use that IPv4 address in the host's address.",
            host=", ".join(target.hosts),
        )
        yield _problem("address_unknown", text)
    elif (
        is_plain
        and relocation.spec.bind_address == LOOPBACK
        and address
        not in {
            LOOPBACK,
            ANY_ADDRESS,
        }
    ):
        hosts = (relocation.candidates[name] for name in target.hosts)
        yield with_loopback_caveat(exposed_address_problem(address, "hosts"), hosts)


def _no_host_message(relocation: Relocation) -> Text:
    if relocation.spec.capabilities.networks and not relocation.spec.owns_network:
        return say(
            "Cannot reach {hosts}, and no other known host has the network {network}. "
            "Specify hosts that have this network.",
            hosts=_unreachable_hosts(relocation),
            network=relocation.spec.network,
        )
    return say(
        "Cannot reach {hosts}, and there is no other host for the members. Add one on "
        "the Hosts page.",
        hosts=_unreachable_hosts(relocation),
    )


def _unreachable_hosts(relocation: Relocation) -> str:
    return ", ".join(h for h in relocation.spec.hosts if h in relocation.unreachable)


def _problem(code: str, text: Text) -> Problem:
    return Problem(field="hosts", code=code, text=text)


def _cluster_problem(code: str, text: Text) -> Problem:
    return Problem(field="name", code=code, text=text)
