"""What the old engine has of a cluster, and what strangers do there."""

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
    """Containers, networks and volumes whose names begin so, with their IDs."""
    with engine() as client:
        found = [
            *find_containers(client),
            *client.networks.list(),
            *client.volumes.list(),
        ]
        return {one.name: one.id for one in found if one.name.startswith(name)}


def container_starts(name: str) -> dict[str, tuple[str, str]]:
    """Each container of a cluster: its ID, and since when it runs."""
    with engine() as client:
        found = find_containers(client, name)
        return {c.name: (c.id, c.attrs["State"]["StartedAt"]) for c in found}


def logs_of(name: str) -> list[str]:
    """What each container of a cluster has said."""
    with engine() as client:
        found = find_containers(client, name)
        return [container.logs().decode() for container in found]


def data_of(volume: str) -> Path:
    """Where the engine keeps a volume."""
    with engine() as client:
        return Path(client.volumes.get(volume).attrs["Mountpoint"])
