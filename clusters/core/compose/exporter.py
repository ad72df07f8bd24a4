"""Export of a cluster as a Compose file that runs without the panel.

Volumes keep the panel's names and are not external, so Compose reuses existing ones
with their data and creates missing ones. Compose rejects a network that it did not
create, so it creates its own unless the spec has an existing one; no ID depends on
that. Containers have no fixed name, because the panel's stopped ones may still hold it.
"""

from typing import Any

from clusters.core.compose.metadata import KEY, build_export_metadata
from clusters.core.exports.standalone import build_standalone_container, network_subnet
from clusters.core.hosts.container import DATA_DIR, Container, ContainerLimits
from clusters.core.spec import ClusterSpec, MemberSpec

NETWORK = "net"


def export_compose(
    spec: ClusterSpec, *, repository: str = "", host: str = ""
) -> dict[str, Any]:
    """Return the Compose document, limited to the members on `host` if given."""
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
    """Return the shell command that starts the exported file.

    Members whose addresses are in a DNS zone keep their subnet. Two networks cannot
    share a subnet, so the panel's network is removed first.
    """
    up = f"docker compose{f' -f {file}' if file else ''} up -d"
    if spec.owns_network and network_subnet(spec):
        return f"docker network rm {spec.network_name}; {up}"
    return up


def build_service(container: Container, volume: str) -> dict[str, Any]:
    """Return the service for a container; `volume` is its volume's key in the file."""
    return {
        "image": container.image,
        **_network_keys(container),
        # Bypass the image's entry point.
        "entrypoint": [],
        "command": list(container.command),
        "volumes": [f"{volume}:{DATA_DIR}"],
        "restart": container.restart,
        **({"labels": dict(container.labels)} if container.labels else {}),
        **_limit_keys(container.bounds),
    }


def _network_keys(container: Container) -> dict[str, Any]:
    """Return the networking keys; a former process uses the host's network."""
    if not container.network:
        return {"network_mode": "host"}
    # Compose gives the container another name than the one that clients use.
    aliases = list(dict.fromkeys([*container.aliases, container.name]))
    address = {"ipv4_address": container.address} if container.address else {}
    return {
        "hostname": container.hostname,
        "networks": {NETWORK: {"aliases": aliases, **address}},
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
    """Double each `$`, because Compose interpolates variables in every string."""
    match value:
        case str():
            return value.replace("$", "$$")
        case list():
            return [escape_dollars(part) for part in value]
        case dict():
            return {key: escape_dollars(part) for key, part in value.items()}
        case _:
            return value
