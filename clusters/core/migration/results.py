"""What a migration has measured and proven. Keys are in their text form."""

from dataclasses import dataclass, field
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
    """A verified copy of the serving source, and the write pause that it predicts.

    `largest_value` includes its key. The pause `is_outdated` once the target has other
    members or hosts.
    """

    revision: int
    size: int
    keys: int
    pause_seconds: float
    largest_value: int = 0
    is_outdated: bool = False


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
    KEPT = "kept"


# These writes are only on the source until a user decides for one side.
CONFLICTS = (
    CopyOutcome.CHANGED_ON_TARGET,
    CopyOutcome.LEASE_MISSING,
    CopyOutcome.TRANSACTION_SKIPPED,
    CopyOutcome.TOO_LARGE,  # only as stored by older releases
)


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
    """A preview or report of copying the source's writes up to its `revision`.

    With `may_recreate_keys`, the target has compacted the history that would show
    whether it has created and deleted one of the new keys. `uncopied` counts the keys
    that are then only on the source, also from earlier copies and later revisions, but
    not those whose lease has expired.
    """

    revision: int
    keys: tuple[CopiedKey, ...]
    has_unlisted_writes: bool = False
    may_recreate_keys: bool = False
    uncopied: int = 0

    @property
    def is_complete(self) -> bool:
        return not (self.uncopied or self.has_unlisted_writes)


@dataclass(frozen=True, kw_only=True, slots=True)
class KeySide:
    """A key in one cluster. `preview` is the start of its value, as text."""

    preview: str = field(repr=False)
    is_truncated: bool
    size: int
    mod_revision: int
    has_lease: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class ConflictingKey:
    """Both sides of a late write; None where the key does not exist."""

    key: str
    source: KeySide | None
    target: KeySide | None
    loses_lease: bool = False
    keeps_lease: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class Conflict:
    """The keys of one late transaction. A decision names their `fingerprint`.

    Unless it `is_complete`, it has further keys that are not listed.
    """

    fingerprint: str
    keys: tuple[ConflictingKey, ...]
    is_complete: bool = True
