"""Allocation and validation of subnets and fixed member addresses."""

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from ipaddress import IPv4Address, IPv4Network

from clusters.core.text import Text, say

# Private ranges that engines assign to their own networks last, or never.
_RANGES = (IPv4Network("10.213.0.0/16"), IPv4Network("172.30.0.0/16"))
_PREFIX = 24

# RFC 1918.
_PRIVATE = tuple(
    IPv4Network(text) for text in ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")
)

# An engine takes the first address of a subnet for its gateway.
_GATEWAY = 1
_NAME_SERVER = 2
# Lower addresses are left for containers that users add manually.
_FIRST_MEMBER = 11
_FIRST_MEMBER_OF_SMALL = 3


def free_subnet(taken: Iterable[str], seed: str) -> str | None:
    """Return a /24 that overlaps none of `taken`, or None if none is free.

    The same seed gives the same subnet, so replanning is stable. Different seeds start
    at different offsets, so collisions are rare.
    """
    used = [network for text in taken if (network := _parse_network(text))]
    candidates = [net for block in _RANGES for net in block.subnets(new_prefix=_PREFIX)]
    count = len(candidates) // len(_RANGES)
    start = int.from_bytes(hashlib.sha256(seed.encode()).digest()[:4], "big") % count
    first, rest = candidates[:count], candidates[count:]
    for network in (*first[start:], *first[:start], *rest):
        if not any(network.overlaps(other) for other in used):
            return str(network)
    return None


def is_auto_subnet(subnet: str) -> bool:
    """Return whether `free_subnet` could have chosen it, so it is replaceable."""
    network = _parse_network(subnet)
    fits = network is not None and network.prefixlen == _PREFIX
    return fits and any(network.subnet_of(block) for block in _RANGES if network)


def allocate_addresses(subnet: str, count: int) -> tuple[str, tuple[str, ...]]:
    """Return the name server's address and those of `count` members."""
    network = IPv4Network(subnet)
    first = _first_member(network, count)
    members = tuple(str(network[first + number]) for number in range(count))
    return str(network[_NAME_SERVER]), members


def subnet_problem(written: str, count: int) -> Text | None:
    """Return why the subnet cannot hold `count` members, or None."""
    network = _parse_network(written)
    if network is None or not any(network.subnet_of(block) for block in _PRIVATE):
        return say(
            "“{subnet}” is not a private IPv4 subnet. Example: 10.213.7.0/24.",
            subnet=written[:40],
        )
    if str(network) != written:
        return say(
            "“{subnet}” does not start at a subnet boundary. Use {network}.",
            subnet=written[:40],
            network=str(network),
        )
    capacity = max(network.num_addresses - 1 - _FIRST_MEMBER_OF_SMALL, 0)
    if capacity < count:
        return say(
            "{subnet} has room for {room} members besides its gateway and the name "
            "server, but {count} are requested.",
            subnet=written,
            room=capacity,
            count=count,
        )
    return None


def address_problems(
    subnet: str, addresses: Sequence[str], count: int
) -> Iterator[Text]:
    """Yield the errors in user-supplied member addresses, in order."""
    network = IPv4Network(subnet)
    if len(addresses) != count:
        yield say(
            "Addresses: {given}, members: {count}. Enter one address per member.",
            given=len(addresses),
            count=count,
        )
    for index, written in enumerate(addresses):
        reason = _address_problem(network, written)
        if reason:
            yield reason
        elif written in addresses[:index]:
            yield say("Two members have the address {address}.", address=written)


def _address_problem(network: IPv4Network, written: str) -> Text | None:
    try:
        address = IPv4Address(written)
    except ValueError:
        return say("“{address}” is not an IPv4 address.", address=written[:40])
    if address not in network:
        subnet = str(network)
        return say("{address} is not in {subnet}.", address=written, subnet=subnet)
    owner = _reserved_addresses(network).get(address)
    if owner is None:
        return None
    return say(
        "{address} cannot be used for a member: {owner}.", address=written, owner=owner
    )


def _reserved_addresses(network: IPv4Network) -> dict[IPv4Address, Text]:
    """Return the addresses that members cannot use, each with its reason."""
    return {
        network.network_address: say("it is the subnet's network address"),
        network.broadcast_address: say("it is the subnet's broadcast address"),
        network[_GATEWAY]: say("it is the gateway"),
        network[_NAME_SERVER]: say("it is the name server"),
    }


def _first_member(network: IPv4Network, count: int) -> int:
    fits = _FIRST_MEMBER + count < network.num_addresses
    return _FIRST_MEMBER if fits else _FIRST_MEMBER_OF_SMALL


def _parse_network(text: str) -> IPv4Network | None:
    """Parse an IPv4 subnet; None for others, such as an engine's IPv6 subnets."""
    try:
        return IPv4Network(text, strict=False)
    except ValueError:
        return None
