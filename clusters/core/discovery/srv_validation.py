"""Validation of requests that use DNS SRV discovery."""

from collections.abc import Iterator, Sequence

from clusters.core.discovery.builder import dns_kind
from clusters.core.discovery.dns import (
    domain_problem,
    name_server_problem,
    service_name_problem,
)
from clusters.core.discovery_config import DnsKind
from clusters.core.errors import Problem
from clusters.core.hosts.publishing import is_published_request
from clusters.core.network.subnets import address_problems, subnet_problem
from clusters.core.request import ClusterRequest, HostCandidate
from clusters.core.text import say

# Only the engine knows an existing network's subnet; it is checked before the start.
ANY_SUBNET = "0.0.0.0/0"


def srv_problems(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> Iterator[Problem]:
    discovery = request.discovery
    if not discovery.domain:
        text = say("Enter the domain of the SRV records, such as etcd.example.com.")
        yield Problem(field="discovery.domain", code="domain_missing", text=text)
    elif error := domain_problem(discovery.domain):
        yield Problem(field="discovery.domain", code="domain_invalid", text=error)
    if discovery.service_name and (
        error := service_name_problem(discovery.service_name)
    ):
        yield Problem(
            field="discovery.service_name", code="service_name_invalid", text=error
        )
    if discovery.dns and discovery.dns not in {kind.value for kind in DnsKind}:
        names = ", ".join(kind.value for kind in DnsKind)
        text = say("Choose one of: {names}.", names=names)
        yield Problem(field="discovery.dns", code="dns_unknown", text=text)
        return
    yield from _name_server_problems(request, chosen)
    yield from _managed_problems(request, chosen)
    yield from _address_problems(request, chosen)


def _name_server_problems(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> Iterator[Problem]:
    servers = request.discovery.name_servers
    for server in servers:
        if error := name_server_problem(server):
            yield Problem(
                field="discovery.name_servers", code="name_server_invalid", text=error
            )
    # On a systemd host they tell the panel where to check the machines' zone.
    if servers and chosen[0].capabilities.local:
        text = say(
            "Processes use the name servers of their machine. Other ones cannot be set."
        )
        yield Problem(
            field="discovery.name_servers", code="name_servers_on_processes", text=text
        )


def _managed_problems(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> Iterator[Problem]:
    if dns_kind(request, chosen) != DnsKind.MANAGED:
        return
    if is_published_request(request, chosen):
        text = say(
            "The panel's own name server runs on the cluster's network on one engine, "
            "so members that use their machines' addresses cannot rely on it. Choose "
            "an external zone and add the records that the plan lists, or use the mode "
            "static."
        )
        yield Problem(field="discovery.dns", code="dns_managed_elsewhere", text=text)
        return
    if not chosen[0].capabilities.networks:
        text = say(
            "The panel's own name server works only with containers: processes use "
            "the name servers of their machine. Choose an external zone."
        )
        yield Problem(field="discovery.dns", code="dns_managed_on_processes", text=text)
    if request.network or len(chosen) > 1:
        text = say(
            "The panel's own name server needs a separate network for the cluster on "
            "a single engine. Leave the network empty, or choose an external zone."
        )
        yield Problem(field="network", code="dns_managed_elsewhere", text=text)


def _address_problems(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> Iterator[Problem]:
    discovery = request.discovery
    if is_published_request(request, chosen):
        code = "addresses_on_machines"
        text = say("The zone has the addresses of the machines. Leave this empty.")
    elif not chosen[0].capabilities.networks:
        code = "addresses_on_processes"
        text = say("Processes use the bind address. Leave this empty.")
    else:
        yield from _container_problems(request)
        return
    for name in ("subnet", "addresses"):
        if getattr(discovery, name):
            yield Problem(field=f"discovery.{name}", code=code, text=text)


def _container_problems(request: ClusterRequest) -> Iterator[Problem]:
    """Validate the fixed container addresses that the zone refers to."""
    discovery = request.discovery
    if request.network and not discovery.addresses:
        text = say(
            "On an existing network, enter an address for each member, because the "
            "zone needs them too."
        )
        yield Problem(field="discovery.addresses", code="addresses_missing", text=text)
    count = request.size + request.extra_members
    if discovery.subnet and (error := subnet_problem(discovery.subnet, count)):
        yield Problem(field="discovery.subnet", code="subnet_invalid", text=error)
    elif discovery.addresses and not discovery.subnet and not request.network:
        text = say("Enter the subnet of these addresses, such as 10.213.7.0/24.")
        yield Problem(field="discovery.subnet", code="subnet_missing", text=text)
    elif discovery.addresses:
        within = discovery.subnet or ANY_SUBNET
        for error in address_problems(within, discovery.addresses, count):
            yield Problem(
                field="discovery.addresses", code="addresses_invalid", text=error
            )
