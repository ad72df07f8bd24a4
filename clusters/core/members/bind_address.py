"""The definition that a new bind address leads to, and the ports that it changes."""

import unicodedata
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from clusters.core.clients.advertising import with_advertised_hosts
from clusters.core.network.urls import is_loopback
from clusters.core.plan.publish import get_launch_addresses
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, LOOPBACK, ClusterSpec, MemberSpec


@dataclass(frozen=True, kw_only=True, slots=True)
class ListeningPort:
    """A member's port on one address of its host. `purpose` is client or peer."""

    member: str
    host: str
    purpose: str
    address: str
    port: int


def normalize_bind_address(written: str) -> str:
    """Accept `localhost`, spaces, and the full-width digits and dots of CJK input."""
    address = unicodedata.normalize("NFKC", written).replace("\u3002", ".").strip()
    return LOOPBACK if address.lower() == "localhost" else address


def with_bind_address(
    spec: ClusterSpec, address: str, hosts: Mapping[str, HostCandidate]
) -> ClusterSpec:
    """Return the definition once all members have changed to a valid address."""
    members = tuple(
        replace(
            member,
            bind_address="",
            published_address=_choose_published(spec, member, address, hosts),
        )
        for member in spec.members
    )
    return with_advertised_hosts(
        replace(spec, bind_address=address, members=members), hosts
    )


def _choose_published(
    spec: ClusterSpec,
    member: MemberSpec,
    address: str,
    hosts: Mapping[str, HostCandidate],
) -> str:
    """Members need the address of their machine for their peers, or for the panel."""
    host, published = hosts[member.host], member.published_address
    if spec.hosts[1:]:
        return published
    if not host.is_loopback_reachable and address == ANY_ADDRESS:
        return published or host.address
    if not host.is_loopback_reachable and is_loopback(address):
        return published
    return published if address in {ANY_ADDRESS, published} else ""


def find_changing_members(before: ClusterSpec, after: ClusterSpec) -> tuple[str, ...]:
    """Return those that get other addresses, or that an earlier change has left."""
    return tuple(
        old.name
        for old, new in zip(before.members, after.members, strict=True)
        if old.bind_address
        or old.published_address != new.published_address
        or get_launch_addresses(before, old) != get_launch_addresses(after, new)
    )


def find_added_ports(
    before: ClusterSpec, after: ClusterSpec
) -> Iterator[ListeningPort]:
    """Yield the ports that accept connections at more addresses than `before`."""
    for purpose in ("client", "peer"):
        for old, new in zip(before.members, after.members, strict=True):
            address = after.bind_address_of(new)
            if before.bind_address_of(old) not in {address, ANY_ADDRESS}:
                yield ListeningPort(
                    member=new.name,
                    host=new.host,
                    purpose=purpose,
                    address=address,
                    port=new.client_port if purpose == "client" else new.peer_port,
                )
