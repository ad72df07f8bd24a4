"""What stands against moving the members of a cluster whose hosts are away."""

from collections.abc import Iterator
from ipaddress import IPv4Address

from clusters.core.errors import Problem
from clusters.core.host_rules import (
    exposed_address_problem,
    mixed_hosts_problem,
    unknown_host_problem,
    unusable_host_problems,
)
from clusters.core.relocating import (
    Relocation,
    relocate_members,
    relocated_bind_address,
)
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, BootstrapMode, Role
from clusters.core.text import Text, say


def relocation_problems(asked: Relocation) -> Iterator[Problem]:
    """First what no other host would change, then the hosts that were named."""
    if not asked.moving_members:
        yield from _unneeded_host_problems(asked)
        return
    found = [*_cluster_problems(asked)] or [*_host_problems(asked)]
    yield from found or _address_problems(asked)


def _unneeded_host_problems(asked: Relocation) -> Iterator[Problem]:
    if asked.hosts:
        text = say(
            "All hosts of {name} are reachable, so its members are not moved.",
            name=asked.spec.name,
        )
        yield _problem("nobody_moves", text)


def _cluster_problems(asked: Relocation) -> Iterator[Problem]:
    spec = asked.spec
    if spec.serves:
        text = say(
            "{name} is a discovery store: other clusters use its address on {hosts}. "
            "Create another store.",
            name=spec.name,
            hosts=_unreachable_hosts(asked),
        )
        yield _cluster_problem("store_host_away", text)
    elif spec.bootstrap == BootstrapMode.DNS_SRV:
        text = say(
            "The members discover one another through DNS records that point to "
            "{hosts}. Restore a snapshot as a new cluster instead.",
            hosts=_unreachable_hosts(asked),
        )
        yield _cluster_problem("places_in_dns", text)
    elif any(
        m.role == Role.PROXY and m.host in asked.unreachable for m in spec.members
    ):
        text = say(
            "The cluster has proxies on {hosts}, and proxies cannot be moved. Restore "
            "a snapshot as a new cluster instead.",
            hosts=_unreachable_hosts(asked),
        )
        yield _cluster_problem("proxy_away", text)


def _host_problems(asked: Relocation) -> Iterator[Problem]:
    if not asked.hosts and not asked.eligible_hosts:
        yield _problem("host_missing", _no_host_message(asked))
    for host in dict.fromkeys(asked.hosts):
        yield from _single_host_problems(asked, host)
    if asked.shares_bridge and len(asked.remaining_hosts.union(asked.hosts)) > 1:
        text = say(
            "The members share the network {network}, which is on one engine only. "
            "Choose one host for all of them.",
            network=asked.spec.network_name,
        )
        yield _problem("network_missing", text)


def _single_host_problems(asked: Relocation, host: str) -> Iterator[Problem]:
    offer = asked.candidates.get(host)
    if offer is None:
        yield unknown_host_problem(host, asked.candidates)
    elif offer.kind != asked.spec.host_kind:
        yield mixed_hosts_problem()
    else:
        yield from unusable_host_problems(offer)


def _address_problems(asked: Relocation) -> Iterator[Problem]:
    """All members are reached at one address."""
    then = relocate_members(asked)
    address = relocated_bind_address(asked, then)
    if address is None:
        text = say(
            "The panel reaches all members of a cluster at one address, but {hosts} "
            "are different machines. Choose hosts on one machine.",
            hosts=", ".join(then.hosts),
        )
        yield _problem("several_machines", text)
    elif not _is_address(address):
        text = say(
            "The address of {host} is a hostname, but member ports are published on an "
            "IPv4 address. Use that IPv4 address in the host's address.",
            host=", ".join(then.hosts),
        )
        yield _problem("address_unknown", text)
    elif asked.spec.bind_address == LOOPBACK and address not in {LOOPBACK, ANY_ADDRESS}:
        yield exposed_address_problem(address, "hosts")


def _is_address(written: str) -> bool:
    try:
        IPv4Address(written)
    except ValueError:
        return False
    return True


def _no_host_message(asked: Relocation) -> Text:
    if asked.spec.capabilities.networks and not asked.spec.owns_network:
        return say(
            "Cannot reach {hosts}, and no other known host has the network {network}. "
            "Specify hosts that have this network.",
            hosts=_unreachable_hosts(asked),
            network=asked.spec.network,
        )
    return say(
        "Cannot reach {hosts}, and there is no other host for the members. Add one in "
        "the admin site.",
        hosts=_unreachable_hosts(asked),
    )


def _unreachable_hosts(asked: Relocation) -> str:
    return ", ".join(h for h in asked.spec.hosts if h in asked.unreachable)


def _problem(code: str, text: Text) -> Problem:
    return Problem(field="hosts", code=code, text=text)


def _cluster_problem(code: str, text: Text) -> Problem:
    return Problem(field="name", code=code, text=text)
