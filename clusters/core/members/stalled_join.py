"""When a new member is restarted because its join has stalled.

etcd opens its client port once it has applied the Raft entry that publishes its own
client URLs. If that entry arrives inside the leader's snapshot, it is never applied,
and etcd repeats it only after its request timeout. A restart repeats it at once.
"""

from collections.abc import Collection
from enum import Enum, auto

from clusters.core.etcd.releases import Version
from clusters.core.observed import ListedMember, MemberReport

# etcd's request timeout: 5 s and two election timeouts.
STALL_SECONDS = 7.0
# Loading a larger database again can take longer than the stall.
MAX_RESTART_BYTES = 128 << 20
# These can store or send a database whose consistent index is below its snapshot's.
# No release starts on such data.
_FIRST_UNSAFE, _LAST_UNSAFE = Version(3, 5, 0), Version(3, 5, 4)


class JoinState(Enum):
    """What the ports of a new member show."""

    # It starts, receives or loads data, or its peer port cannot be read.
    PENDING = auto()
    STALLED = auto()
    ANSWERS = auto()


def may_restart(
    entry: ListedMember | None, version: str, voters: Collection[MemberReport]
) -> bool:
    """Return whether restarting a stalled member is safe and saves time.

    `entry` is from a voter's list, and `voters` are those that serve. Their versions
    count too, because one of them has sent the snapshot.
    """
    is_safe = all(map(_is_safe, (version, *(voter.version for voter in voters))))
    is_learner = entry is not None and entry.is_learner
    db_size = max((voter.db_size for voter in voters), default=0)  # 0 is unknown
    return is_learner and is_safe and 0 < db_size <= MAX_RESTART_BYTES


def _is_safe(version: str) -> bool:
    release = Version.parse(version)
    return release is not None and not _FIRST_UNSAFE <= release <= _LAST_UNSAFE
