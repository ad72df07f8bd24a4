"""Connection details for clients that run in other containers."""

from dataclasses import dataclass

from clusters.core.compose.images import looks_like_etcd, parse_service_image
from clusters.core.exports.client_networks import (
    host_network_snippet,
    join_network_snippet,
    needs_host_network,
)
from clusters.core.spec import CLIENT_PORT, ClusterSpec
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


def container_access(
    spec: ClusterSpec, endpoints: tuple[str, ...] | None = None
) -> ContainerAccess:
    """Return access via the members' network, or the host network for processes.

    Published members need neither. `endpoints`, which are used without a network,
    exclude any ports held by foreign processes.
    """
    if endpoints is None:
        endpoints = tuple(spec.endpoint(member) for member in spec.voters)
    if all(map(spec.peers_by_name, spec.members)):
        aliases = dict.fromkeys(alias for m in spec.voters for alias in m.aliases)
        return ContainerAccess(
            network=spec.network_name,
            urls=tuple(spec.client_url(member) for member in spec.voters),
            aliases=tuple(f"http://{alias}:{CLIENT_PORT}" for alias in aliases),
            compose=dump_compose(join_network_snippet(spec.network_name, {APP: ()})),
            etcdctl=_etcdctl(spec),
        )
    lines = (
        dump_compose(host_network_snippet([APP])) if needs_host_network(spec) else ""
    )
    return ContainerAccess(
        network="",
        urls=tuple(f"http://{endpoint}" for endpoint in endpoints),
        aliases=(),
        compose=lines,
        etcdctl=_etcdctl(spec) if spec.capabilities.containers else "",
    )


def _etcdctl(spec: ClusterSpec) -> str:
    """Return an example command, or "" for an image not known to have etcdctl."""
    if spec.image and not looks_like_etcd(parse_service_image(spec.image)):
        return ""
    return f"docker exec {spec.instance(spec.voters[0])} etcdctl put hello world"
