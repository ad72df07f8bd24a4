"""Tell from two members' WALs whether the one that left has writes of its own.

Revisions cannot tell: after `--force-new-cluster`, both sides count on from the same
one. That flag appends a removal of every other member to the log, so the logs are equal
up to the first removal and unrelated after it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, kw_only=True, slots=True)
class LogSummary:
    """What the newest segment of a member's WAL shows.

    No entry after the index `last_write` changes keys, leases or users. `removed` has
    the IDs of the members that a request removed. `forced_out` has those that
    `--force-new-cluster` removed, with the index of the first entry that it appended.
    With `has_earlier_segments`, such removals may be in a segment that was not read.
    """

    member_id: int
    cluster_id: int
    last_write: int
    removed: frozenset[int] = frozenset()
    forced_out: Mapping[int, int] = field(default_factory=dict)
    has_earlier_segments: bool = False


def has_own_writes(
    unlisted: LogSummary, serving: Iterable[LogSummary], committed: int
) -> bool | None:
    """Return whether a member has writes that the serving ones lack; None if unknown.

    `committed` is their Raft index. `serving` is only read as far as needed.
    """
    for other in serving:
        if other.cluster_id != unlisted.cluster_id:
            return None  # a restore, perhaps of a snapshot that lacks its last writes
        fork = unlisted.forced_out.get(other.member_id)
        if fork := fork or other.forced_out.get(unlisted.member_id):
            return unlisted.last_write >= fork
        if unlisted.member_id in unlisted.removed:
            return False
        if unlisted.member_id in other.removed:
            return None if unlisted.has_earlier_segments else False
    return True if 0 < committed < unlisted.last_write else None
