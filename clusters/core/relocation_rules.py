"""What stands against moving the members of a cluster whose hosts are away."""

from collections.abc import Iterator
from ipaddress import IPv4Address

from clusters.core.errors import Problem
from clusters.core.host_rules import (
    mixed_hosts,
    published_beyond,
    unknown_host,
    unusable_host,
)
from clusters.core.relocating import Relocation, published_at, relocated
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, BootstrapMode, Role
from clusters.core.text import Text, say


def relocation_problems(asked: Relocation) -> Iterator[Problem]:
    """First what no other host would change, then the hosts that were named."""
    if not asked.moving_members:
        yield from _nobody_moves(asked)
        return
    found = [*_of_the_cluster(asked)] or [*_of_the_hosts(asked)]
    yield from found or _of_the_address(asked)


def _nobody_moves(asked: Relocation) -> Iterator[Problem]:
    if asked.hosts:
        text = say(
            "All hosts of {name} are reachable, so its members are not moved.",
            name=asked.spec.name,
        )
        yield _problem("nobody_moves", text)


def _of_the_cluster(asked: Relocation) -> Iterator[Problem]:
    spec = asked.spec
    if spec.serves:
        text = say(
            "{name} is a discovery store: other clusters use its address on {hosts}. "
            "Create another store.",
            name=spec.name,
            hosts=_gone(asked),
        )
        yield _hopeless("store_host_away", text)
    elif spec.bootstrap == BootstrapMode.DNS_SRV:
        text = say(
            "The members discover one another through DNS records that point to "
            "{hosts}. Restore a snapshot as a new cluster instead.",
            hosts=_gone(asked),
        )
        yield _hopeless("places_in_dns", text)
    elif any(
        m.role == Role.PROXY and m.host in asked.unreachable for m in spec.members
    ):
        text = say(
            "The cluster has proxies on {hosts}, and proxies cannot be moved. Restore "
            "a snapshot as a new cluster instead.",
            hosts=_gone(asked),
        )
        yield _hopeless("proxy_away", text)


def _of_the_hosts(asked: Relocation) -> Iterator[Problem]:
    if not asked.hosts and not asked.eligible_hosts:
        yield _problem("host_missing", _nowhere(asked))
    for host in dict.fromkeys(asked.hosts):
        yield from _of_one_host(asked, host)
    if asked.shares_bridge and len(asked.remaining_hosts.union(asked.hosts)) > 1:
        text = say(
            "The members share the network {network}, which is on one engine only. "
            "Choose one host for all of them.",
            network=asked.spec.network_name,
        )
        yield _problem("network_missing", text)


def _of_one_host(asked: Relocation, host: str) -> Iterator[Problem]:
    offer = asked.candidates.get(host)
    if offer is None:
        yield unknown_host(host, asked.candidates)
    elif offer.kind != asked.spec.host_kind:
        yield mixed_hosts()
    else:
        yield from unusable_host(offer)


def _of_the_address(asked: Relocation) -> Iterator[Problem]:
    """All members are reached at one address."""
    then = relocated(asked)
    address = published_at(asked, then)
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
        yield published_beyond(address, "hosts")


def _is_address(written: str) -> bool:
    try:
        IPv4Address(written)
    except ValueError:
        return False
    return True


def _nowhere(asked: Relocation) -> Text:
    if asked.spec.capabilities.networks and not asked.spec.owns_network:
        return say(
            "Cannot reach {hosts}, and no other known host has the network {network}. "
            "Specify hosts that have this network.",
            hosts=_gone(asked),
            network=asked.spec.network,
        )
    return say(
        "Cannot reach {hosts}, and there is no other host for the members. Add one in "
        "the admin site.",
        hosts=_gone(asked),
    )


def _gone(asked: Relocation) -> str:
    return ", ".join(h for h in asked.spec.hosts if h in asked.unreachable)


def _problem(code: str, text: Text) -> Problem:
    return Problem(field="hosts", code=code, text=text)


def _hopeless(code: str, text: Text) -> Problem:
    return Problem(field="name", code=code, text=text)
