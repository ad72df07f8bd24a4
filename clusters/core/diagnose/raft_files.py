"""What a member's data directory records about its Raft log."""

from dataclasses import dataclass, field
from enum import Enum, IntEnum, auto
from typing import NamedTuple

from clusters.core.external.members import ExternalMember


class SnapshotId(NamedTuple):
    """The last entry that a Raft snapshot covers."""

    term: int
    entry: int

    @property
    def file_name(self) -> str:
        return f"{self.term:016x}-{self.entry:016x}.snap"


class HardState(NamedTuple):
    """The state that Raft stores beside its entries."""

    term: int = 0
    vote: int = 0
    commit: int = 0


class ChangeKind(IntEnum):
    """Raft's ConfChangeType. A promotion adds a voter."""

    ADD_VOTER = 0
    REMOVE = 1
    UPDATE = 2
    ADD_LEARNER = 3


class MemberChange(NamedTuple):
    """An entry that changes a member. One that starts publishes its `name`."""

    entry: int
    member: int
    kind: int
    name: str = ""


class Ending(Enum):
    """What follows the last valid record of a WAL segment."""

    NOTHING = auto()
    TORN_RECORD = auto()
    INVALID_RECORD = auto()
    # Records that were synced, so no interrupted write explains the gap before them
    LATER_RECORDS = auto()


@dataclass(frozen=True, kw_only=True, slots=True)
class Segment:
    """One file of the WAL, whose valid records end at the byte `offset`.

    `owner` has the IDs of the member and its cluster. `runs` are the first and last
    index of each series of consecutive entries, in the order of writing.
    `last_write` is the index of the last entry that can change keys, or 0.
    """

    name: str
    sequence: int
    first_index: int
    first_crc: int
    last_crc: int
    owner: tuple[int, int] | None
    runs: tuple[tuple[int, int], ...]
    snapshots: tuple[SnapshotId, ...]
    state: HardState | None
    offset: int
    ending: Ending
    last_term: int = 0
    last_write: int = 0
    changes: tuple[MemberChange, ...] = ()


@dataclass(frozen=True, kw_only=True, slots=True)
class RaftFiles:
    """The files beside a member's database.

    `snaps` has the content of each `.snap` file by name, or None if it is invalid.
    `received` are the indexes of the `.snap.db` files, and `segments` is None without a
    WAL folder. With `was_wal_removed`, there was one when etcd last ran, to judge by
    the times of the folders. `snap_members` has the members in each snapshot.
    """

    snaps: dict[str, SnapshotId | None]
    received: frozenset[int]
    segments: tuple[Segment, ...] | None
    was_wal_removed: bool = False
    snap_members: dict[SnapshotId, list[MemberChange]] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True, slots=True)
class AppliedState:
    """What a database has applied: its consistent index, and the members' IDs.

    `version` is the cluster's major and minor version, or empty if none is recorded.
    """

    index: int
    version: tuple[int, ...]
    members: frozenset[int]
    removed: frozenset[int]
    listed: tuple[ExternalMember, ...] = ()

    @property
    def peer_urls(self) -> list[str]:
        return [url for one in self.listed for url in one.peer_urls]

    @property
    def unstarted(self) -> list[str]:
        """The peer URLs of voters that never started, if a quorum needs them."""
        voters = [one for one in self.listed if one.may_vote]
        unstarted = [one for one in voters if not one.name]
        is_needed = 2 * len(unstarted) >= len(voters)
        return [url for one in unstarted for url in one.peer_urls] if is_needed else []
