"""What a migration has measured and proven. Keys are in their text form."""

from dataclasses import dataclass
from enum import StrEnum

# The keys of later writes to the source that a migration keeps, and can copy.
MAX_LATE_WRITES = 1000


class Stage(StrEnum):
    """How far a migration is. From SWITCHED on, the target has the source's data."""

    PREPARED = "prepared"
    REHEARSING = "rehearsing"
    REHEARSED = "rehearsed"
    CUTTING_OVER = "cutting_over"
    SWITCHED = "switched"
    FINISHED = "finished"


@dataclass(frozen=True, kw_only=True, slots=True)
class Rehearsal:
    """A verified copy of the serving source, and the write pause that it predicts."""

    revision: int
    size: int
    keys: int
    pause_seconds: float


@dataclass(frozen=True, kw_only=True, slots=True)
class Proof:
    """The numbers of what is equal in both clusters at the snapshot's revision."""

    keys: int
    leases: int
    users: int
    roles: int


class CopyOutcome(StrEnum):
    """What copying does, or has done, with a late write."""

    PUT = "put"
    DELETE = "delete"
    EQUAL = "equal"
    CHANGED_ON_TARGET = "changed_on_target"
    LEASE_MISSING = "lease_missing"
    TOO_LARGE = "too_large"
    TRANSACTION_SKIPPED = "transaction_skipped"


@dataclass(frozen=True, kw_only=True, slots=True)
class LateWrite:
    """The last write to a key of the source after the cut-over."""

    key: str
    revision: int
    is_delete: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class CopiedKey:
    """A late write with its outcome."""

    key: str
    outcome: CopyOutcome


@dataclass(frozen=True, kw_only=True, slots=True)
class LateCopy:
    """A preview or report of copying the source's writes up to its `revision`."""

    revision: int
    keys: tuple[CopiedKey, ...]
    has_unlisted_writes: bool = False
