"""Whether a cluster still takes the release that it had before an upgrade."""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.releases import Version
from clusters.core.spec import ClusterSpec
from clusters.engine.job import Backends


def is_upgrade_irreversible(
    current: ClusterSpec, planned: ClusterSpec, backends: Backends
) -> bool:
    """etcd lets no older member start once all members work as the newer one.

    Whoever does not answer is not counted: while one is down, they do not.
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
