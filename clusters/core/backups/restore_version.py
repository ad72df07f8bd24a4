"""Choice of the etcd release for a cluster created from an external snapshot."""

from collections.abc import Sequence

from clusters.core.etcd.releases import MINOR_RELEASES, Version, has_data_loss_bugs
from clusters.core.provisioning.default_release import common_releases, keep_safest
from clusters.core.request import HostCandidate


def choose_restore_version(
    snapshot_version: str, candidates: Sequence[HostCandidate]
) -> str:
    """Return the newest patch of the lowest suitable minor version on all hosts.

    A minor version older than `snapshot_version` may be unable to read the snapshot.
    Releases without data-loss bugs come first. If the hosts have no suitable release,
    the required one is returned anyway.
    """
    version = Version.parse(snapshot_version)
    minimum = (
        max(version.major_minor, min(MINOR_RELEASES))
        if version
        else min(MINOR_RELEASES)
    )
    offered = [v for v in common_releases(candidates) if v.major_minor >= minimum]
    if all(map(has_data_loss_bugs, offered)):
        published = common_releases(candidates, with_published=True)
        offered = [v for v in published if v.major_minor >= minimum]
    compatible = keep_safest(offered)
    minor = min((found.major_minor for found in compatible), default=minimum)
    newest = max(
        (found for found in compatible if found.major_minor == minor), default=None
    )
    known = MINOR_RELEASES.get(minor)
    return str(newest or (known.newest if known else snapshot_version))
