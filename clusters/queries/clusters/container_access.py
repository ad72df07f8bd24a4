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
    spec: ClusterSpec, urls: tuple[str, ...] | None = None
) -> ContainerAccess:
    """Return access via the members' network, or the host network for processes.

    Published members need neither. `urls`, which are used without a network,
    exclude any ports held by foreign processes.
    """
    if urls is None:
        urls = tuple(spec.published_client(member).url for member in spec.voters)
    if all(map(spec.peers_by_name, spec.members)):
        aliases = dict.fromkeys(
            f"{spec.tls_of(member).client_scheme}://{alias}:{CLIENT_PORT}"
            for member in spec.voters
            for alias in member.aliases
        )
        return ContainerAccess(
            network=spec.network_name,
            urls=tuple(spec.client_url(member) for member in spec.voters),
            aliases=tuple(aliases),
            compose=dump_compose(join_network_snippet(spec.network_name, {APP: ()})),
            etcdctl=_etcdctl(spec),
        )
    lines = (
        dump_compose(host_network_snippet([APP])) if needs_host_network(spec) else ""
    )
    return ContainerAccess(
        network="",
        urls=urls,
        aliases=(),
        compose=lines,
        etcdctl=_etcdctl(spec) if spec.capabilities.containers else "",
    )


def _etcdctl(spec: ClusterSpec) -> str:
    """Return an example command, or "" for an image not known to have etcdctl.

    With TLS there is none either: a member's container has no client certificate.
    """
    if spec.has_certificates:
        return ""
    if spec.image and not looks_like_etcd(parse_service_image(spec.image)):
        return ""
    return f"docker exec {spec.instance(spec.voters[0])} etcdctl put hello world"
