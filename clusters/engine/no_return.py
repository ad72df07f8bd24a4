"""Whether a cluster still takes the release that it had before an upgrade."""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.releases import Version
from clusters.core.spec import ClusterSpec
from clusters.engine.job import Backends


def is_upgrade_irreversible(
    now: ClusterSpec, planned: ClusterSpec, tools: Backends
) -> bool:
    """etcd lets no older member start once all members work as the newer one.

    Whoever does not answer is not counted: while one is down, they do not.
    """
    before = Version.parse(now.version)
    if before is None or now.version == planned.version:
        return False
    for member in now.peers:
        with suppress(BackendError):
            calls = tools.etcd(now).maintenance(member.name)
            works_as = Version.parse(calls.releases().cluster)
            if works_as is not None:
                return works_as.major_minor > before.major_minor
    return False
