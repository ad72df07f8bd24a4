"""Decide whether an upgrade can still be rolled back."""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.etcd.releases import Version
from clusters.core.spec import ClusterSpec
from clusters.engine.job import Backends


def is_upgrade_irreversible(
    current: ClusterSpec, planned: ClusterSpec, backends: Backends
) -> bool:
    """Return whether the cluster version has moved to the newer minor version.

    etcd then lets no older member start. Unresponsive members are skipped, since the
    cluster version cannot advance while one is down.
    """
    before = Version.parse(current.version)
    if before is None or current.version == planned.version:
        return False
    for member in current.peers:
        with suppress(BackendError):
            client = backends.etcd(current).maintenance(member.name)
            cluster_version = Version.parse(client.releases().cluster)
            if cluster_version is not None:
                return cluster_version.major_minor > before.major_minor
    return False
