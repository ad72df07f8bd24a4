"""Choice of the etcd release for a cluster created from an external snapshot."""

from collections.abc import Sequence

from clusters.core.etcd.releases import MINOR_RELEASES, Version
from clusters.core.provisioning.builder import available_releases
from clusters.core.request import HostCandidate


def choose_restore_version(
    snapshot_version: str, candidates: Sequence[HostCandidate]
) -> str:
    """Return the newest patch of the lowest suitable minor version on all hosts.

    A minor version older than `snapshot_version` may be unable to read the snapshot. If
    the hosts have no suitable release, the required one is returned anyway.
    """
    version = Version.parse(snapshot_version)
    minimum = (
        max(version.major_minor, min(MINOR_RELEASES))
        if version
        else min(MINOR_RELEASES)
    )
    common = (
        set.intersection(*map(available_releases, candidates)) if candidates else set()
    )
    compatible = [found for found in common if found.major_minor >= minimum]
    minor = min((found.major_minor for found in compatible), default=minimum)
    newest = max(
        (found for found in compatible if found.major_minor == minor), default=None
    )
    known = MINOR_RELEASES.get(minor)
    return str(newest or (known.newest if known else snapshot_version))
