"""The writes to a source after its cut-over, as they are stored and sent to workers."""

from collections.abc import Iterable
from dataclasses import dataclass

from clusters.core.errors import ConflictError
from clusters.core.migration.results import CopyOutcome
from clusters.core.text import say

# The transaction of keys that were written together with one that is not listed.
INCOMPLETE = -1


@dataclass(frozen=True, kw_only=True, slots=True)
class RecordedWrite:
    """The last write to a key, which `is_settled` once it has an `outcome`.

    `copied_revision` is the target's revision of the panel's last copy of the key.
    `existed` says whether the target has had the key since that copy, or else since the
    cut-over; None if that is unknown.

    Open writes with the same `transaction` are copied together or not at all. It is the
    first of their revisions, or 0 in the rows of earlier releases.
    """

    key: str
    revision: int
    is_delete: bool
    is_settled: bool = False
    existed: bool | None = None
    copied_revision: int = 0
    outcome: str = ""
    transaction: int = 0

    @property
    def group(self) -> int:
        return self.transaction or self.revision


@dataclass(frozen=True, kw_only=True, slots=True)
class SourceCheck:
    """The keys written up to `revision`. Unless complete, there may be more."""

    revision: int
    writes: tuple[RecordedWrite, ...]
    is_complete: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class HandledWrite:
    """A write after copying. Without an outcome, its key has been written again."""

    write: RecordedWrite
    outcome: CopyOutcome | None


def join_transactions(writes: Iterable[RecordedWrite]) -> dict[str, int]:
    """Return each key's transaction, given all of its writes, oldest first.

    Only a key's last value is copied, so transactions that share a key become one.
    """
    earlier: dict[int, int] = {}
    by_key: dict[str, int] = {}

    def find_first(group: int) -> int:
        while group in earlier:
            earlier[group] = earlier.get(earlier[group], earlier[group])
            group = earlier[group]
        return group

    for write in writes:
        groups = (write.group, by_key.setdefault(write.key, write.group))
        first, second = sorted(map(find_first, groups))
        if first != second:
            earlier[second] = first
    return {key: find_first(group) for key, group in by_key.items()}


def history_replaced_error(name: str) -> ConflictError:
    return ConflictError(
        say("{name} has been reset or restored since the cut-over.", name=name),
        code="history_replaced",
        advice=say("Compare and copy the keys yourself, then end the migration."),
    )
