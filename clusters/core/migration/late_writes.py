"""The writes to a source after its cut-over, as they are stored and sent to workers."""

from dataclasses import dataclass

from clusters.core.errors import ConflictError
from clusters.core.migration.results import CopyOutcome
from clusters.core.text import say


@dataclass(frozen=True, kw_only=True, slots=True)
class RecordedWrite:
    """The last write to a key, which `is_settled` once it has an `outcome`.

    `copied_revision` is the target's revision of the panel's last copy of the key.
    `existed` says whether the target has had the key since that copy, or else since the
    cut-over; None if that is unknown.
    """

    key: str
    revision: int
    is_delete: bool
    is_settled: bool = False
    existed: bool | None = None
    copied_revision: int = 0
    outcome: str = ""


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


def history_replaced_error(name: str) -> ConflictError:
    return ConflictError(
        say("{name} has been reset or restored since the cut-over.", name=name),
        code="history_replaced",
        advice=say("Compare and copy the keys yourself, then end the migration."),
    )
