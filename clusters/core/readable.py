"""Which release of etcd a cluster gets that begins with somebody else's snapshot."""

from collections.abc import Sequence

from clusters.core.drafting import available_releases
from clusters.core.releases import MINOR_RELEASES, Version
from clusters.core.request import HostCandidate


def choose_restore_version(
    snapshot_version: str, candidates: Sequence[HostCandidate]
) -> str:
    """The newest of the same line, or of the next one that all hosts have or can get.

    `snapshot_version` is the release of the snapshot. No older one can read it for sure; when
    the hosts have nothing else, they are asked for what it needs.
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
    return str(newest or MINOR_RELEASES[minor].newest)
