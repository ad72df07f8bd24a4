"""Which release of etcd a cluster gets that begins with somebody else's snapshot."""

from collections.abc import Sequence

from clusters.core.drafting import available_releases
from clusters.core.releases import MINOR_RELEASES, Version
from clusters.core.request import HostCandidate


def choose_restore_version(written: str, offers: Sequence[HostCandidate]) -> str:
    """The newest of the same line, or of the next one that all hosts have or can get.

    `written` is the release of the snapshot. No older one can read it for sure; when
    the hosts have nothing else, they are asked for what it needs.
    """
    version = Version.parse(written)
    least = (
        max(version.major_minor, min(MINOR_RELEASES))
        if version
        else min(MINOR_RELEASES)
    )
    common = set.intersection(*map(available_releases, offers)) if offers else set()
    able = [found for found in common if found.major_minor >= least]
    line = min((found.major_minor for found in able), default=least)
    newest = max((found for found in able if found.major_minor == line), default=None)
    return str(newest or MINOR_RELEASES[line].newest)
