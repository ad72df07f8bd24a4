"""Connection details for clients that run in other containers."""

from dataclasses import dataclass
from typing import Any

from clusters.core.clients.locations import HOST_NETWORK
from clusters.core.compose.images import looks_like_etcd, parse_service_image
from clusters.core.exports.client_networks import (
    host_network_snippet,
    join_network_snippet,
)
from clusters.core.hosts.container import network_aliases
from clusters.core.spec import CLIENT_PORT, ClusterSpec
from clusters.queries.clusters.locations import LocationView
from clusters.queries.compose.yaml_io import dump_compose

# Placeholder service name in the example Compose snippet.
APP = "app"


@dataclass(frozen=True, kw_only=True, slots=True)
class ContainerAccess:
    """The details that a client in a container needs to connect.

    `compose` holds the lines for its Compose file, empty if none are needed. `aliases`
    are other URLs of the members. `etcdctl` runs in a member's container.
    """

    network: str
    urls: tuple[str, ...]
    aliases: tuple[str, ...]
    compose: str
    etcdctl: str


def container_access(spec: ClusterSpec, view: LocationView) -> ContainerAccess:
    """Return the access from a container, with the lines for its Compose file."""
    network, aliases = "" if view.network == HOST_NETWORK else view.network, []
    if network:
        aliases = [
            f"{spec.tls_of(member).client_scheme}://{alias}:{CLIENT_PORT}"
            for member in spec.voters
            for alias in network_aliases(spec, member)
            if alias != member.name  # which other clusters have too
        ]
    return ContainerAccess(
        network=network,
        urls=view.urls,
        aliases=tuple(dict.fromkeys(aliases)),
        compose=compose_lines(view.network) if view.network else "",
        etcdctl=_etcdctl(spec) if spec.capabilities.containers else "",
    )


def compose_lines(network: str, **settings: Any) -> str:
    """Return the lines that put a service with these settings on the network."""
    if network == HOST_NETWORK:
        document = host_network_snippet([APP])
    else:
        document = join_network_snippet(network, {APP: ()})
    document["services"][APP] |= settings
    return dump_compose(document)


def _etcdctl(spec: ClusterSpec) -> str:
    """Return an example command, or "" for an image not known to have etcdctl.

    With TLS there is none either: a member's container has no client certificate.
    """
    if spec.has_certificates:
        return ""
    if spec.image and not looks_like_etcd(parse_service_image(spec.image)):
        return ""
    return f"docker exec {spec.instance(spec.voters[0])} etcdctl put hello world"
