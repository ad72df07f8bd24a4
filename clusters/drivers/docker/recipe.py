"""The containers of members and services: everything the engine is told about them.

The whole of it is made here from a Launch or a Service; nothing passes through
unseen. The panel never asks for privileges, for folders of the host or for the host's
own network.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.container import (
    DATA_DIR,
    DEFAULT_LIMITS,
    ETCD,
    Container,
    ContainerLimits,
)
from clusters.core.container_settings import memory_bytes
from clusters.core.errors import BackendError
from clusters.core.spec import CLIENT_PORT, PEER_PORT
from clusters.core.text import quote, say
from clusters.drivers.base import (
    LaunchSpec,
    OfflineSnapshotSpec,
    ServiceSpec,
    VolumeRestoreSpec,
)
from clusters.drivers.docker import archives
from clusters.drivers.restoring import (
    FAST_ELECTION,
    FORCE_NEW_CLUSTER,
    NO_QUOTA,
    STANDALONE_FLAGS,
)

# Where a container that restores finds the snapshot: not where it puts the data.
SNAPSHOT_DIR, SNAPSHOT_FILE = "/snapshot", "snapshot.db"
ETCDUTL, ETCDCTL = "/usr/local/bin/etcdutl", "/usr/local/bin/etcdctl"
_NAME = re.compile(r"[a-zA-Z0-9][a-zA-Z0-9_.-]*")
# Modes of the engine rather than networks; none resolves the names of members.
_NETWORK_MODES = frozenset({"host", "none", "bridge", "default"})


def build_member_body(launch: LaunchSpec) -> dict[str, Any]:
    """The body of the engine's create call."""
    _check_names(launch)
    return create_body(_describe_container(launch), launch.labels)


def create_body(description: Container, labels: Mapping[str, str]) -> dict[str, Any]:
    """The description of a member's container as the engine reads it."""
    return {
        "Image": description.image,
        "Hostname": description.hostname,
        # No shell is assumed, and no entry point of the image comes before etcd.
        "Entrypoint": [],
        "Cmd": list(description.command),
        "Labels": {**description.labels, **labels},
        "ExposedPorts": {
            f"{container_port}/tcp": {} for container_port in description.published
        },
        "HostConfig": {
            "NetworkMode": description.network,
            "PortBindings": {
                f"{container_port}/tcp": [
                    {"HostIp": description.bind_address, "HostPort": str(published)}
                ]
                for container_port, published in description.published.items()
            },
            "Dns": list(description.name_servers),
            "Mounts": [_data_mount(description.volume, labels)],
            "RestartPolicy": {"Name": description.restart},
            **_confinement_config(description.bounds),
        },
        "NetworkingConfig": _networking_config(
            description.network, description.address, description.aliases
        ),
    }


def _describe_container(launch: LaunchSpec) -> Container:
    ports = {CLIENT_PORT: launch.client_port}
    if launch.publish_peer:
        ports[PEER_PORT] = launch.peer_port
    return Container(
        name=launch.name,
        image=launch.image,
        command=(ETCD, *launch.flags),
        volume=launch.volume,
        hostname=launch.hostname or launch.member,
        network=launch.network,
        aliases=launch.aliases or (launch.member,),
        address=launch.address,
        bind_address=launch.bind_address,
        published=ports,
        name_servers=launch.name_servers,
        labels=launch.own_labels,
        bounds=replace(DEFAULT_LIMITS, memory=launch.memory, cpus=launch.cpus),
        # A member that fails before the cluster has formed must not be restarted.
        restart="no",
    )


def build_service_body(request: ServiceSpec) -> dict[str, Any]:
    """The same for a container that helps members to meet; any image may be one.

    Its file system is read-only but for the folders of its files, which are volumes
    without a name: the engine takes files into them alone, and removes them with it.
    """
    _check_network(request.network)
    port = f"{request.published_udp}/udp"
    return {
        "Image": request.image,
        "Cmd": list(request.command),
        "Labels": dict(request.labels),
        "ExposedPorts": {port: {}},
        "HostConfig": {
            "NetworkMode": request.network,
            "PortBindings": {port: [{"HostIp": "127.0.0.1", "HostPort": ""}]},
            "Mounts": [
                {
                    "Type": "volume",
                    "Target": folder,
                    "VolumeOptions": {"NoCopy": True, "Labels": dict(request.labels)},
                }
                for folder in archives.get_top_folders(request.files)
            ],
            "RestartPolicy": {"Name": "no"},
            **_confinement_config(DEFAULT_LIMITS),
            # The binary of the official image is marked with it, and the kernel runs no
            # program that is marked with what its container may never have.
            "CapAdd": ["NET_BIND_SERVICE"],
        },
        "NetworkingConfig": _networking_config(
            request.network, request.address, request.aliases
        ),
    }


def build_restore_body(request: VolumeRestoreSpec) -> dict[str, Any]:
    """A container that makes the data of a member from a snapshot, and ends."""
    snapshot_mount = {
        "Type": "volume",
        "Target": SNAPSHOT_DIR,
        "VolumeOptions": {"NoCopy": True},
    }
    command = [
        *(ETCDUTL, "snapshot", "restore", f"{SNAPSHOT_DIR}/{SNAPSHOT_FILE}"),
        f"--data-dir={DATA_DIR}",
        *request.flags,
    ]
    return _build_isolated_body(
        request.image,
        command,
        _data_mount(request.volume, request.labels),
        snapshot_mount,
    )


def build_verification_body(request: VolumeRestoreSpec) -> dict[str, Any]:
    """A member that nobody reaches but who enters its container."""
    return _build_isolated_body(
        request.image, _STANDALONE_COMMAND, _data_mount(request.volume, request.labels)
    )


def build_offline_member_body(
    request: OfflineSnapshotSpec, volume: str
) -> dict[str, Any]:
    """The same on the data of a member whose cluster has lost its majority."""
    data = _data_mount(volume, request.labels)
    return _build_isolated_body(
        request.image, [*_STANDALONE_COMMAND, FORCE_NEW_CLUSTER], data
    )


def build_volume_access_body(
    request: OfflineSnapshotSpec, volume: str
) -> dict[str, Any]:
    """A container that never runs: by it the engine reads and fills a volume."""
    return _build_isolated_body(
        request.image, [ETCD, "--version"], _data_mount(volume, request.labels)
    )


_STANDALONE_COMMAND = [
    ETCD,
    f"--data-dir={DATA_DIR}",
    NO_QUOTA,
    *FAST_ELECTION,
    *STANDALONE_FLAGS,
]


def _build_isolated_body(
    image: str, command: list[str], *mounts: dict[str, Any]
) -> dict[str, Any]:
    """Without a network, and none of the cluster's own containers."""
    return {
        "Image": image,
        "Entrypoint": [],
        "Cmd": command,
        "Env": ["ETCDCTL_API=3"],
        "HostConfig": {
            "NetworkMode": "none",
            "Mounts": list(mounts),
            "RestartPolicy": {"Name": "no"},
            **_confinement_config(DEFAULT_LIMITS),
        },
    }


def _networking_config(
    network: str, address: str, aliases: tuple[str, ...]
) -> dict[str, Any]:
    """How a container is found on its network."""
    fixed = {"IPAMConfig": {"IPv4Address": address}} if address else {}
    return {"EndpointsConfig": {network: {"Aliases": list(aliases), **fixed}}}


def _confinement_config(bounds: ContainerLimits) -> dict[str, Any]:
    """The host settings that confine a container and end its log."""
    limits = {
        **({"Memory": memory_bytes(bounds.memory)} if bounds.memory else {}),
        **({"NanoCpus": round(float(bounds.cpus) * 10**9)} if bounds.cpus else {}),
    }
    return {
        **limits,
        "Privileged": False,
        "CapDrop": list(bounds.dropped),
        "SecurityOpt": list(bounds.security),
        "ReadonlyRootfs": bounds.read_only,
        "Tmpfs": dict(bounds.tmpfs),
        "PidsLimit": bounds.processes,
        "LogConfig": {"Type": bounds.log_driver, "Config": dict(bounds.log_options)},
    }


def _data_mount(volume: str, labels: Mapping[str, str]) -> dict[str, Any]:
    """The volume. Should it vanish now, the engine makes it anew: with our labels."""
    return {
        "Type": "volume",
        "Source": volume,
        "Target": DATA_DIR,
        "VolumeOptions": {"Labels": dict(labels)},
    }


def _check_names(launch: LaunchSpec) -> None:
    _check_network(launch.network)
    if not _NAME.fullmatch(launch.volume):
        raise BackendError(
            say(
                "“{volume}” is not a valid volume name.",
                volume=quote(launch.volume, 80),
            ),
            code="volume_invalid",
        )


def _check_network(network: str) -> None:
    if network in _NETWORK_MODES or not _NAME.fullmatch(network):
        raise BackendError(
            say(
                "Members cannot run on the network “{network}”.",
                network=quote(network, 80),
            ),
            code="network_invalid",
            advice=say("Use a network created with: docker network create"),
        )
