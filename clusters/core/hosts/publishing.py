"""Rules for members that publish their ports on the address of their machine."""

from collections.abc import Iterable, Iterator, Sequence

from clusters.core.errors import Problem
from clusters.core.network.urls import is_loopback
from clusters.core.request import ClusterRequest, HostCandidate, capabilities_of
from clusters.core.spec import ANY_ADDRESS, ClusterSpec
from clusters.core.text import say

NO_TLS = "no_tls"


def spans_machines(hosts: Iterable[HostCandidate]) -> bool:
    """Return whether members on these hosts need published ports to reach each other.

    The caller rules out an overlay network.
    """
    unique = {host.name: host for host in hosts}.values()
    addresses = {host.address for host in unique if host.address}
    capabilities = capabilities_of(unique)
    if capabilities.local:
        return False
    if capabilities.networks and not capabilities.needs_overlay:
        # One network covers these hosts, unless they were given addresses.
        return len(unique) > 1 and bool(addresses)
    return len(addresses) > 1 or len({host.machine for host in unique}) > 1


def is_published_request(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> bool:
    """Return whether the new cluster's members get the addresses of their machines.

    They do on several machines, and on one whose loopback the panel cannot reach.
    """
    if len({host.name for host in chosen}) > 1:
        return not request.network and spans_machines(chosen)
    is_unspecific = request.bind_address == ANY_ADDRESS or is_loopback(
        request.bind_address
    )
    return is_unspecific and any(not host.is_loopback_reachable for host in chosen)


def new_member_address(spec: ClusterSpec, host: HostCandidate) -> str:
    """Return the `published_address` of a member that joins the cluster on the host."""
    return host.address if spec.is_published else ""


def host_address_problems(
    hosts: Iterable[HostCandidate], field: str = "hosts"
) -> Iterator[Problem]:
    """Yield a problem for each host whose address other machines cannot use."""
    owners: dict[str, HostCandidate] = {}
    for host in hosts:
        owner = owners.setdefault(host.address, host)
        if not host.address:
            text = say(
                "The address at which other machines reach {host} is not known. Set "
                "the host's advertise address, or wait for its first check.",
                host=host.name,
            )
            yield Problem(field=field, code="host_address_unknown", text=text)
        elif is_loopback(host.address) or host.address == ANY_ADDRESS:
            text = say(
                "{host} has the address {address}, which other machines cannot reach. "
                "Set the host's advertise address.",
                host=host.name,
                address=host.address,
            )
            yield Problem(field=field, code="host_address_loopback", text=text)
        elif owner.machine != host.machine:
            text = say(
                "{first} and {second} both have the address {address}. Correct the "
                "advertise address of one, or choose only one of them.",
                first=owner.name,
                second=host.name,
                address=host.address,
            )
            yield Problem(field=field, code="host_address_shared", text=text)


def no_tls_problem(addresses: Iterable[str], field: str = "hosts") -> Problem:
    """Return the warning for members that publish plain HTTP on these addresses."""
    text = say(
        "The members will publish their ports on {addresses} without TLS. Anyone who "
        "can reach these addresses can read and write every key. Turn on TLS, or allow "
        "only the members, the panel and your clients in the firewall and accept this "
        "warning.",
        addresses=", ".join(dict.fromkeys(addresses)),
    )
    return Problem(field=field, code=NO_TLS, text=text, can_accept=True)
