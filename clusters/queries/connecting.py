"""How programs reach a cluster from containers of their own."""

from dataclasses import dataclass

from clusters.core.compose.pictures import looks_like_etcd, parse_service_image
from clusters.core.joining import (
    host_network_snippet,
    join_network_snippet,
    needs_host_network,
)
from clusters.core.spec import CLIENT_PORT, ClusterSpec
from clusters.queries.compose_text import dump_compose

# What a service is called in lines that are for nobody's file yet.
APP = "app"


@dataclass(frozen=True, kw_only=True, slots=True)
class ContainerAccess:
    """What a program in a container needs to know.

    `compose` are the lines for its Compose file, empty when it needs none; `aliases`
    lead to members, too; `etcdctl` runs in the container of a member.
    """

    network: str
    urls: tuple[str, ...]
    aliases: tuple[str, ...]
    compose: str
    etcdctl: str


def container_access(
    spec: ClusterSpec, endpoints: tuple[str, ...] | None = None
) -> ContainerAccess:
    """On the members' network; or on that of the machine whose processes they are.

    There only `endpoints` are theirs, when others answer at some of their ports.
    """
    if endpoints is None:
        endpoints = tuple(spec.endpoint(member) for member in spec.voters)
    if spec.capabilities.networks:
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
        etcdctl="",
    )


def _etcdctl(spec: ClusterSpec) -> str:
    """Official images have etcdctl, and copies of them; of others it is not known."""
    if spec.image and not looks_like_etcd(parse_service_image(spec.image)):
        return ""
    return f"docker exec {spec.instance(spec.voters[0])} etcdctl put hello world"
