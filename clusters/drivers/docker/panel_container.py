"""Detection of the container in which the panel itself runs, if any."""

import re
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import docker.errors

from clusters.drivers.docker.client import Client

# Docker mounts these files into every container from a folder named after the container
# ID; the host has no such mount.
_CONTAINER_MOUNT = re.compile(
    r"/([0-9a-f]{64})/(?:userdata/)?(?:hostname|hosts|resolv\.conf)"
    r" /etc/(?:hostname|hosts|resolv\.conf) "
)
_SHORT_ID = re.compile(r"[0-9a-f]{12}")


def detect_container_ids(
    mounts: Path = Path("/proc/self/mountinfo"),
) -> tuple[str, ...]:
    """Return the possible IDs of this process's container; empty outside one."""
    try:
        found = _CONTAINER_MOUNT.findall(mounts.read_text())
    except OSError:  # not on Linux
        found = []
    name = socket.gethostname()
    hostname_ids = [name] if _SHORT_ID.fullmatch(name) else []
    return tuple(dict.fromkeys([*found, *hostname_ids]))


def find_own_container(client: Client, ids: tuple[str, ...]) -> dict[str, Any] | None:
    """Return the container with one of the IDs, unless it uses the host network."""
    for candidate in ids:
        try:
            inspected: dict[str, Any] = client.inspect_container(candidate)
        except docker.errors.NotFound:
            continue
        if inspected["Id"].startswith(candidate):
            return (
                None if inspected["HostConfig"]["NetworkMode"] == "host" else inspected
            )
    return None


def find_panel_containers(
    client: Client, own: Mapping[str, Any], network: str
) -> list[str]:
    """Return the IDs of this panel's worker containers on a network.

    These are this container and others with the same image, Compose project and
    service, including stopped ones.
    """
    listed = client.containers(all=True, filters={"network": network})
    found = []
    for container in (one["Id"] for one in listed):
        try:
            inspected = client.inspect_container(container)
        except docker.errors.NotFound:  # removed since it was listed
            continue
        if _service_identity(inspected) == _service_identity(own):
            found.append(container)
    return found


def _service_identity(container: Mapping[str, Any]) -> tuple[str, ...]:
    labels = container["Config"].get("Labels") or {}
    names = ("com.docker.compose.project", "com.docker.compose.service")
    service = tuple(str(labels.get(name, "")) for name in names)
    return (container["Image"], *(service if all(service) else (container["Id"],)))
