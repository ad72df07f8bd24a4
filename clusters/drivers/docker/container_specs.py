"""Request bodies for creating member, service and temporary containers.

Every field is built here from a LaunchSpec or ServiceSpec; nothing is passed through
unchecked. The panel never requests privileges, host folders or the host network.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.hosts.container import (
    DATA_DIR,
    DEFAULT_LIMITS,
    ETCD,
    FILES_DIR,
    Container,
    ContainerLimits,
)
from clusters.core.hosts.container_settings import memory_bytes
from clusters.core.hosts.secret_flags import config_variables, public_flags
from clusters.core.spec import CLIENT_PORT, PEER_PORT
from clusters.core.text import quote, say
from clusters.drivers.base import (
    LaunchSpec,
    OfflineSnapshotSpec,
    ServiceSpec,
    VolumeRestoreSpec,
)
from clusters.drivers.docker import archives
from clusters.drivers.restore_support import (
    FAST_ELECTION,
    FORCE_NEW_CLUSTER,
    NO_QUOTA,
    STANDALONE_FLAGS,
)
from clusters.drivers.temporary_tls import member_tls_flags

# The snapshot's location in a restore container, outside the data directory.
SNAPSHOT_DIR, SNAPSHOT_FILE = "/snapshot", "snapshot.db"
ETCDUTL, ETCDCTL = "/usr/local/bin/etcdutl", "/usr/local/bin/etcdctl"
# A verification member listens at etcdctl's default endpoint, and for root over TLS.
_ANONYMOUS_URL, ROOT_URL = "http://127.0.0.1:2379", "https://127.0.0.1:2381"
_NAME = re.compile(r"[a-zA-Z0-9][a-zA-Z0-9_.-]*")
# Docker network modes rather than networks; none of them resolves member names.
_NETWORK_MODES = frozenset({"host", "none", "bridge", "default"})


def build_member_body(launch: LaunchSpec) -> dict[str, Any]:
    """Return the create request body for a member's container."""
    _check_names(launch)
    body = create_body(_describe_container(launch), launch.labels)
    if variables := config_variables(launch.flags, FILES_DIR):
        body["Env"] = [f"{name}={value}" for name, value in variables.items()]
    return body


def create_body(description: Container, labels: Mapping[str, str]) -> dict[str, Any]:
    """Convert a container description into Docker's create request body."""
    return {
        "Image": description.image,
        "Hostname": description.hostname,
        # Run etcd directly, without a shell or the image's entry point.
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
        command=(ETCD, *public_flags(launch.flags)),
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
    """Return the create request body for a discovery helper, using any image.

    Its file system is read-only except for the folders of its files. These are
    anonymous volumes: Docker copies files only into volumes, and removes them with the
    container.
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
            # The official image's binary has this file capability, and the kernel
            # refuses to run a binary whose capabilities the container lacks.
            "CapAdd": ["NET_BIND_SERVICE"],
        },
        "NetworkingConfig": _networking_config(
            request.network, request.address, request.aliases
        ),
    }


def build_restore_body(request: VolumeRestoreSpec) -> dict[str, Any]:
    """Return the body for a container that restores a snapshot and exits."""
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
    return build_isolated_body(
        request.image,
        command,
        _data_mount(request.volume, request.labels),
        snapshot_mount,
    )


def build_verification_body(request: VolumeRestoreSpec) -> dict[str, Any]:
    """Return the body for a verification member, reachable only through exec."""
    command = [
        *_STANDALONE_COMMAND,
        f"--listen-client-urls={_ANONYMOUS_URL},{ROOT_URL}",
        f"--advertise-client-urls={_ANONYMOUS_URL}",
        *member_tls_flags(FILES_DIR),
    ]
    return build_isolated_body(
        request.image, command, _data_mount(request.volume, request.labels)
    )


def build_offline_member_body(
    request: OfflineSnapshotSpec, volume: str
) -> dict[str, Any]:
    """Return the body for an isolated member on data that has lost quorum."""
    data = _data_mount(volume, request.labels)
    return build_isolated_body(
        request.image, [*_STANDALONE_COMMAND, FORCE_NEW_CLUSTER], data
    )


def build_volume_access_body(
    request: OfflineSnapshotSpec, volume: str
) -> dict[str, Any]:
    """Return the body for a never-started container that exposes a volume."""
    return build_isolated_body(
        request.image, [ETCD, "--version"], _data_mount(volume, request.labels)
    )


_STANDALONE_COMMAND = [
    ETCD,
    f"--data-dir={DATA_DIR}",
    NO_QUOTA,
    *FAST_ELECTION,
    *STANDALONE_FLAGS,
]


def build_isolated_body(
    image: str, command: list[str], *mounts: dict[str, Any]
) -> dict[str, Any]:
    """Return the body for a container with no network and no cluster labels."""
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
    """Return a container's aliases and fixed address on its network."""
    fixed = {"IPAMConfig": {"IPv4Address": address}} if address else {}
    return {"EndpointsConfig": {network: {"Aliases": list(aliases), **fixed}}}


def _confinement_config(bounds: ContainerLimits) -> dict[str, Any]:
    """Return the host settings that confine a container and limit its log."""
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
    """Return the data volume mount, with labels in case Docker recreates it."""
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
