"""The writes to a source after its cut-over, as they are stored and sent to workers."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass
from typing import NamedTuple, Self

from clusters.core.backups.key_restore import KEYS_SKIPPED
from clusters.core.errors import ConflictError, field_error
from clusters.core.migration.results import CONFLICTS, CopyOutcome, LateCopy
from clusters.core.text import NOTHING, join_sentences, say, say_count

# The transaction of keys that were written together with one that is not listed.
INCOMPLETE = -1
COPY_UNLISTED = say(
    "To find the others, take a snapshot of the source, and compare it with the target "
    "with `etcdpanel snapshot compare`. Where the source is right, write the missing "
    "and changed keys with `etcdpanel key restore`, and delete the added ones from the "
    "target. Then end the migration."
)


@dataclass(frozen=True, kw_only=True, slots=True)
class RecordedWrite:
    """The last write to a key, which `is_settled` once it has an `outcome`.

    `copied_revision` is the target's revision of the panel's last copy of the key, and
    `earlier_copies` are those before. Of these, `deleting_copies` deleted the key.
    `existed` says whether the target has had the key since the last copy, or else since
    the cut-over; None if that is unknown.

    Open writes with the same `transaction` are copied together or not at all. It is the
    first of their revisions, or 0 in the rows of earlier releases. `earlier_groups` are
    the key's settled transactions, which a recovery of the target may open again. A
    write that `is_reopened` has not been compared with the target since. `last_reset`
    is the time of the target's last reset that the other fields account for.
    """

    key: str
    revision: int
    is_delete: bool
    is_settled: bool = False
    existed: bool | None = None
    copied_revision: int = 0
    outcome: str = ""
    transaction: int = 0
    earlier_copies: tuple[int, ...] = ()
    earlier_groups: tuple[int, ...] = ()
    is_reopened: bool = False
    deleting_copies: tuple[int, ...] = ()
    last_reset: float = 0.0

    @property
    def is_open(self) -> bool:
        """Return whether it is only on the source, and no user has accepted that."""
        return not self.is_settled or self.outcome in CONFLICTS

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
    may_have_been_deleted: bool = False


class Compared(NamedTuple):
    """What a user has seen of a conflict: a revision of each cluster, and a digest.

    The digest covers what changes without a revision that the panel lists: leases.
    """

    revision: int
    target_revision: int = 0
    digest: str = ""

    def __str__(self) -> str:
        return f"{self.revision}-{self.target_revision}-{self.digest}"

    @classmethod
    def parse(cls, fingerprint: str) -> Self:
        if found := re.fullmatch(r"(\d{1,18})-(\d{1,18})-(\w{0,64})", fingerprint):
            return cls(int(found[1]), int(found[2]), found[3])
        text = say("Use the fingerprint that the comparison gave.")
        raise field_error("fingerprint", "invalid", text)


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


def count_uncopied(
    stored: Mapping[str, RecordedWrite], handled: Iterable[HandledWrite]
) -> int:
    """Count the keys that remain only on the source, unless their lease has expired."""
    outcomes = {
        key: write.outcome if write.is_settled else ""
        for key, write in stored.items()
        if write.is_open
    }
    outcomes |= {
        one.write.key: one.outcome or ""
        for one in handled
        # A key that was written again meanwhile stays open.
        if stored.get(one.write.key, one.write).revision == one.write.revision
    }
    missed = {"", *CONFLICTS} - {CopyOutcome.LEASE_MISSING}
    return sum(outcome in missed for outcome in outcomes.values())


def incomplete_copy_error(report: LateCopy) -> ConflictError:
    """Return the result of a copy that has left keys behind, with its report."""
    listed = say_count(
        report.uncopied,
        "{count} key is still only on the source.",
        "{count} keys are still only on the source.",
    )
    unlisted = say("The source has writes that the panel cannot list.")
    return ConflictError(
        join_sentences(
            say("The copy is incomplete."),
            listed if report.uncopied else NOTHING,
            unlisted if report.has_unlisted_writes else NOTHING,
        ),
        code=KEYS_SKIPPED,
        advice=say("Keep the source until the migration shows no late writes."),
        extra=asdict(report),
    )


def history_replaced_error(name: str, *, is_source: bool) -> ConflictError:
    advice = say(
        "Compare each late write on the migration's page, or with `etcdpanel "
        "migration resolve-late-write`, and keep or overwrite what the target has."
    )
    if is_source:
        advice = say(
            "Only the source's backups can still have its late writes. Restore those "
            "that you need with `etcdpanel key restore`, then end the migration."
        )
    return ConflictError(
        say("{name} has been reset or restored since the cut-over.", name=name),
        code="history_replaced",
        advice=advice,
    )


def outdated_conflict_error() -> ConflictError:
    return ConflictError(
        say("A key has changed since you compared it. Nothing was changed."),
        code="conflict_outdated",
        advice=say("Compare again."),
    )
