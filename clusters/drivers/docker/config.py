"""Reading a member's settings from its container (see container_specs.py)."""

from collections.abc import Mapping
from typing import Any

from clusters.core.hosts.container import DATA_DIR
from clusters.core.hosts.container_settings import is_reserved, normalize_memory
from clusters.core.hosts.instance_config import InstanceConfig
from clusters.core.spec import CLIENT_PORT, PEER_PORT


def parse_instance_config(
    container: Mapping[str, Any], image: Mapping[str, Any]
) -> InstanceConfig:
    """Build the settings from the inspect results of a container and its image."""
    host = container["HostConfig"]
    client = host["PortBindings"][f"{CLIENT_PORT}/tcp"][0]
    peer = host["PortBindings"][f"{PEER_PORT}/tcp"][0]
    mounts = {mount["Destination"]: mount for mount in container["Mounts"]}
    networks = container["NetworkSettings"].get("Networks") or {}
    network = networks.get(host["NetworkMode"], {})
    fixed = network.get("IPAMConfig") or {}
    inherited = (image.get("Config") or {}).get("Labels") or {}
    return InstanceConfig(
        volume=mounts[DATA_DIR]["Name"],
        flags=tuple(container["Config"]["Cmd"][1:]),
        bind_address=client["HostIp"],
        client_port=int(client["HostPort"]),
        peer_port=int(peer["HostPort"]),
        images=(*(image.get("RepoTags") or ()), *(image.get("RepoDigests") or ())),
        network=host["NetworkMode"],
        address=fixed.get("IPv4Address", ""),
        aliases=tuple(network.get("Aliases") or ()),
        name_servers=tuple(host.get("Dns") or ()),
        memory=normalize_memory(str(host.get("Memory", 0))),
        cpus=f"{host['NanoCpus'] / 10**9:g}" if host.get("NanoCpus") else "",
        labels={
            name: value
            for name, value in container["Config"]["Labels"].items()
            if not is_reserved(name) and inherited.get(name) != value
        },
    )
