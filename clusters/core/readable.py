"""Which release of etcd a cluster gets that begins with somebody else's snapshot."""

from collections.abc import Sequence

from clusters.core.drafting import releases_of
from clusters.core.releases import LINES, Version
from clusters.core.request import HostOffer


def release_for(written: str, offers: Sequence[HostOffer]) -> str:
    """The newest of the same line, or of the next one that all hosts have or can get.

    `written` is the release of the snapshot. No older one can read it for sure; when
    the hosts have nothing else, they are asked for what it needs.
    """
    version = Version.parse(written)
    least = max(version.major_minor, min(LINES)) if version else min(LINES)
    common = set.intersection(*map(releases_of, offers)) if offers else set()
    able = [found for found in common if found.major_minor >= least]
    line = min((found.major_minor for found in able), default=least)
    newest = max((found for found in able if found.major_minor == line), default=None)
    return str(newest or LINES[line].newest)
