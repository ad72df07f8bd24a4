"""The choice of the client URLs that members advertise, which auto-sync follows.

A member's name, such as etcd1, is the same in most clusters. A client on the networks
of two clusters could follow it to the wrong one.
"""

from collections.abc import Mapping
from dataclasses import replace

from clusters.core.network.urls import is_loopback
from clusters.core.request import HostCandidate
from clusters.core.spec import ANY_ADDRESS, ClusterSpec, MemberSpec

_MAX_LABEL_LENGTH = 63


def with_advertised_hosts(
    spec: ClusterSpec, machines: Mapping[str, HostCandidate]
) -> ClusterSpec:
    """Return the definition with the advertised hosts that suit its bind address."""
    members = tuple(
        replace(m, advertised_host=choose_advertised_host(spec, m, machines))
        for m in spec.members
    )
    return replace(spec, members=members)


def choose_advertised_host(
    spec: ClusterSpec, member: MemberSpec, machines: Mapping[str, HostCandidate]
) -> str:
    """Return the machine's address if the member listens there, else its container.

    The result is "" if the member's peer URL has the right host already.
    """
    if spec.serves or member.published_address:
        return ""
    address = find_network_address(spec, member, machines)
    if spec.capabilities.networks:
        return address or get_container_name(spec, member)
    return address if spec.bind_address_of(member) == ANY_ADDRESS else ""


def inherit_advertised_host(
    spec: ClusterSpec, member: MemberSpec, machines: Mapping[str, HostCandidate]
) -> str:
    """Return the advertised host of a member that joins, or changes its machine."""
    chosen = [other for other in spec.members if other.advertised_host]
    if not chosen or member.published_address:
        return ""
    for other in chosen:
        if other.host == member.host and not spec.advertises_container(other):
            return other.advertised_host
    if any(map(spec.advertises_container, chosen)):
        return get_container_name(spec, member)
    return choose_advertised_host(spec, member, machines)


def can_advertise(spec: ClusterSpec, member: MemberSpec, host: str) -> bool:
    """Return whether the member is known by this name, or listens at this address."""
    if spec.advertises_container(replace(member, advertised_host=host)):
        return True
    bound = spec.bind_address_of(member)
    if host == "localhost":
        return bound == ANY_ADDRESS or is_loopback(bound)
    return host != ANY_ADDRESS and bound in {host, ANY_ADDRESS}


def find_network_address(
    spec: ClusterSpec, member: MemberSpec, machines: Mapping[str, HostCandidate]
) -> str:
    """Return the address at which other machines reach the member's ports, or ""."""
    if not is_loopback(address := spec.address_of(member)):
        return address
    if spec.bind_address_of(member) != ANY_ADDRESS:
        return ""
    return get_machine_address(member.host, machines)


def get_machine_address(host: str, machines: Mapping[str, HostCandidate]) -> str:
    """Return the address at which other machines reach the host's; "" if unknown."""
    address = machines[host].address if host in machines else ""
    return "" if is_loopback(address) else address


def get_container_name(spec: ClusterSpec, member: MemberSpec) -> str:
    """Return the member's unique name on its network; "" if DNS cannot resolve it."""
    name = spec.instance(member)
    return name if len(name) <= _MAX_LABEL_LENGTH else ""
