"""A cluster as a Compose file that runs without the panel.

Volumes have the names that the panel gave them and are not external: Compose takes
those that are there, with their data, and makes them where there are none. Networks
are otherwise: Compose refuses one that somebody else made, so it makes its own; no
identity depends on that. Containers have no fixed name, for the panel's may still be
there, stopped, under theirs.
"""

from typing import Any

from clusters.core.compose.own import KEY, build_export_metadata
from clusters.core.container import DATA_DIR, Container, ContainerLimits
from clusters.core.leaving import build_standalone_container, network_subnet
from clusters.core.spec import ClusterSpec, MemberSpec

NETWORK = "net"


def export_compose(
    spec: ClusterSpec, *, repository: str = "", host: str = ""
) -> dict[str, Any]:
    """The file, as data; of the members on one host when it is named."""
    members = spec.on(host) if host else spec.members
    file = {
        "name": spec.name,
        "services": {
            member.name: build_service(
                build_standalone_container(spec, member, repository),
                _volume_key(member),
            )
            for member in members
        },
        **(
            {"networks": {NETWORK: _network(spec)}}
            if spec.capabilities.networks
            else {}
        ),
        "volumes": {
            _volume_key(member): {"name": spec.volume(member)} for member in members
        },
        KEY: build_export_metadata(spec),
    }
    return {key: escape_dollars(part) for key, part in file.items()}


def compose_up_command(spec: ClusterSpec, file: str = "") -> str:
    """What one types to start it.

    Members whose addresses a zone names keep their subnet, which no two networks may
    have: that of the panel goes first.
    """
    up = f"docker compose{f' -f {file}' if file else ''} up -d"
    if spec.owns_network and network_subnet(spec):
        return f"docker network rm {spec.network_name}; {up}"
    return up


def build_service(container: Container, volume: str) -> dict[str, Any]:
    """The service that is this container; the file knows its volume by a key."""
    return {
        "image": container.image,
        **_network_keys(container),
        # No entry point of the image comes before etcd.
        "entrypoint": [],
        "command": list(container.command),
        "volumes": [f"{volume}:{DATA_DIR}"],
        "restart": container.restart,
        **({"labels": dict(container.labels)} if container.labels else {}),
        **_limit_keys(container.bounds),
    }


def _network_keys(container: Container) -> dict[str, Any]:
    """Where it is reached: on a network of containers, or as a process would be."""
    if not container.network:
        return {"network_mode": "host"}
    address = {"ipv4_address": container.address} if container.address else {}
    return {
        "hostname": container.hostname,
        "networks": {NETWORK: {"aliases": list(container.aliases), **address}},
        **({"dns": list(container.name_servers)} if container.name_servers else {}),
        "ports": [
            f"{container.bind_address}:{published}:{inside}"
            for inside, published in container.published.items()
        ],
    }


def _limit_keys(limits: ContainerLimits) -> dict[str, Any]:
    return {
        "cap_drop": list(limits.dropped),
        "security_opt": list(limits.security),
        "read_only": limits.read_only,
        "tmpfs": [f"{path}:{options}" for path, options in limits.tmpfs.items()],
        "pids_limit": limits.processes,
        **({"mem_limit": limits.memory} if limits.memory else {}),
        **({"cpus": float(limits.cpus)} if limits.cpus else {}),
        "logging": {
            "driver": limits.log_driver,
            "options": dict(limits.log_options),
        },
    }


def _network(spec: ClusterSpec) -> dict[str, Any]:
    if not spec.owns_network:
        return {"external": True, "name": spec.network}
    subnet = network_subnet(spec)
    return {"ipam": {"config": [{"subnet": subnet}]}} if subnet else {}


def _volume_key(member: MemberSpec) -> str:
    return f"{member.name}-data"


def escape_dollars(value: Any) -> Any:
    """Compose looks for variables in every text; `$$` is a plain dollar."""
    match value:
        case str():
            return value.replace("$", "$$")
        case list():
            return [escape_dollars(part) for part in value]
        case dict():
            return {key: escape_dollars(part) for key, part in value.items()}
        case _:
            return value
