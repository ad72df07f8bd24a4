"""Network names, addresses and published ports already in use on an engine."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

import docker.errors

from clusters.drivers.docker.client import Client
from clusters.drivers.docker.parsing import listed_name

_WILDCARD_ADDRESSES = frozenset({"", "0.0.0.0", "::"})  # noqa: S104 (compared, not bound)


def names_taken(client: Client, network: str) -> Mapping[str, str]:
    """Map each name on the network to its container, including stopped ones."""
    taken: dict[str, str] = {}
    for container in _iter_containers(client, network):
        owner = container["Name"].removeprefix("/")
        taken |= dict.fromkeys(iter_container_names(container, network), owner)
    return taken


def address_of(client: Client, network: str, name: str) -> str:
    """Return the address that the network resolves a name to, or ""."""
    found = (
        c
        for c in _iter_containers(client, network)
        if name in iter_container_names(c, network)
    )
    addresses = (_endpoint(c, network).get("IPAddress") for c in found)
    return next((str(address) for address in addresses if address), "")


def _iter_containers(client: Client, network: str) -> Iterator[Mapping[str, Any]]:
    """Yield the running and stopped containers of a network."""
    for listed in client.containers(all=True, filters={"network": [network]}):
        try:
            yield client.inspect_container(listed["Id"])
        except docker.errors.NotFound:  # removed since it was listed
            continue


def _endpoint(container: Mapping[str, Any], network: str) -> Mapping[str, Any]:
    return container["NetworkSettings"]["Networks"].get(network) or {}


def iter_container_names(container: Mapping[str, Any], network: str) -> Iterator[str]:
    """Yield the names and aliases of an inspected container on a network."""
    endpoint = _endpoint(container, network)
    yield container["Name"].removeprefix("/")
    yield from endpoint.get("Aliases") or ()
    yield from endpoint.get("DNSNames") or ()  # full list, on newer engines


def published_ports(
    client: Client, address: str, ports: Iterable[int], besides: str = ""
) -> Mapping[int, str]:
    """Map each of the ports that a running container publishes to its owner."""
    wanted = set(ports)
    return {
        port["PublicPort"]: f"container {listed_name(container)}"
        for container in client.containers()
        for port in container.get("Ports") or ()
        if port.get("PublicPort") in wanted
        and port["Type"] == "tcp"
        and _overlap(port.get("IP", ""), address)
        and not (besides and port.get("IP") == besides)
    }


def _overlap(one: str, other: str) -> bool:
    return one == other or bool({one, other} & _WILDCARD_ADDRESSES)
