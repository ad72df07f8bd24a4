"""Find out whether the volumes of stopped members hold data.

A process host reads its folders. Docker is queried through the member's container, and
only while that is stopped, because Docker mounts the volume to answer.
"""

from collections.abc import Iterator
from dataclasses import replace

from clusters.core.errors import BackendError
from clusters.core.observed import (
    ObservedCluster,
    ObservedHost,
    ObservedVolume,
    RunState,
)
from clusters.core.spec import ClusterSpec, Role
from clusters.drivers.base import Driver
from clusters.engine.hosts.skipped_rollbacks import find_outdated_members
from clusters.engine.job import Backends
from clusters.models import Cluster
from clusters.models.clusters.formation import has_formed


def inspect_volume_data(
    cluster: Cluster, spec: ClusterSpec, backends: Backends, observed: ObservedCluster
) -> ObservedCluster:
    """Return the observation with `holds_data` on its volumes, and `outdated` set.

    `holds_data` is unknown until the cluster has formed: empty volumes are normal then.
    """
    volumes = {
        name: dict(_inspect_volumes(spec, host, backends.drivers[name]))
        for name, host in observed.hosts.items()
    }
    is_any_empty = any(
        v.holds_data is False
        for host_volumes in volumes.values()
        for v in host_volumes.values()
    )
    if is_any_empty and not has_formed(cluster):
        volumes = {
            name: {
                key: replace(volume, holds_data=None)
                for key, volume in host_volumes.items()
            }
            for name, host_volumes in volumes.items()
        }
    hosts = {n: replace(host, volumes=volumes[n]) for n, host in observed.hosts.items()}
    outdated = find_outdated_members(cluster, spec, observed)
    return replace(observed, hosts=hosts, outdated=outdated)


def _inspect_volumes(
    spec: ClusterSpec, host: ObservedHost, driver: Driver
) -> Iterator[tuple[str, ObservedVolume]]:
    for member in spec.on(host.name):
        volume = host.volumes.get(spec.volume(member))
        if volume is None:
            continue
        instance = host.instances.get(spec.instance(member))
        needs_container = (
            not spec.capabilities.readable_volumes and member.role != Role.PROXY
        )
        if (
            needs_container
            and volume.holds_data is None
            and instance is not None
            and instance.state != RunState.RUNNING
        ):
            volume = _inspect_volume(volume, driver, instance.id)
        yield volume.name, volume


def _inspect_volume(
    volume: ObservedVolume, driver: Driver, instance: str
) -> ObservedVolume:
    """Set `holds_data`; on an error, leave it for the next health check."""
    try:
        return replace(volume, holds_data=driver.holds_data(instance))
    except BackendError:
        return volume
