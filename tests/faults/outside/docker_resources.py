"""Direct access to a cluster's Docker resources on the old engine."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import docker

from tests.scenarios.panels import engine_client, find_containers


@contextmanager
def engine() -> Iterator[docker.DockerClient]:
    client = engine_client()
    try:
        yield client
    finally:
        client.close()


def resources_of(name: str) -> dict[str, str]:
    """Return the IDs of containers, networks and volumes with this name prefix."""
    with engine() as client:
        found = [
            *find_containers(client),
            *client.networks.list(),
            *client.volumes.list(),
        ]
        return {one.name: one.id for one in found if one.name.startswith(name)}


def container_starts(name: str) -> dict[str, tuple[str, str]]:
    """Return the ID and start time of each container of a cluster."""
    with engine() as client:
        found = find_containers(client, name)
        return {c.name: (c.id, c.attrs["State"]["StartedAt"]) for c in found}


def logs_of(name: str) -> list[str]:
    """Return the log of each container of a cluster."""
    with engine() as client:
        found = find_containers(client, name)
        return [container.logs().decode() for container in found]


def data_of(volume: str) -> Path:
    """Return a volume's path on the host."""
    with engine() as client:
        return Path(client.volumes.get(volume).attrs["Mountpoint"])
