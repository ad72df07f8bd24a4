"""When a new member is restarted because its join has stalled.

etcd opens its client port once it has applied the Raft entry that publishes its own
client URLs. If that entry arrives inside the leader's snapshot, it is never applied,
and etcd repeats it only after its request timeout. A restart repeats it at once.
"""

from enum import Enum, auto

from clusters.core.etcd.releases import Version
from clusters.core.observed import ListedMember

# etcd's request timeout: 5 s and two election timeouts.
STALL_SECONDS = 7.0
# Loading a larger database again can take longer than the stall.
MAX_RESTART_BYTES = 128 << 20
# These can store a consistent index below the snapshot's, and then fail to start.
_FIRST_UNSAFE, _LAST_UNSAFE = Version(3, 5, 0), Version(3, 5, 4)


class JoinState(Enum):
    """What the ports of a new member show."""

    # It starts, receives or loads data, or its peer port cannot be read.
    PENDING = auto()
    STALLED = auto()
    ANSWERS = auto()


def may_restart(entry: ListedMember | None, version: str, db_size: int) -> bool:
    """Return whether restarting a stalled member is safe and saves time.

    `entry` and `db_size` are from the voters; a size of 0 is unknown.
    """
    release = Version.parse(version)
    is_safe = release is not None and not _FIRST_UNSAFE <= release <= _LAST_UNSAFE
    is_learner = entry is not None and entry.is_learner
    return is_learner and is_safe and 0 < db_size <= MAX_RESTART_BYTES
