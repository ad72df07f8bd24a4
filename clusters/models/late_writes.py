"""Store a migration's late writes. Workers and requests may do so at the same time."""

from collections.abc import Iterable
from dataclasses import asdict, replace
from typing import Any

from django.db import transaction
from django.db.models import QuerySet

from clusters.core.migration.late_writes import HandledWrite, RecordedWrite, SourceCheck
from clusters.core.migration.results import MAX_LATE_WRITES
from clusters.models.migration import ClusterMigration
from clusters.models.restores import committed_restores


def load_writes(row: ClusterMigration) -> dict[str, RecordedWrite]:
    return {key: RecordedWrite(key=key, **one) for key, one in row.late_writes.items()}


def get_checked_revision(row: ClusterMigration) -> int:
    return max(row.checked_revision, row.source_revision)


def is_target_restored(row: ClusterMigration) -> bool:
    """Return whether a restore since the cut-over rules out copying late writes.

    It brings back older revisions of keys, which would count as unchanged.
    """
    if row.switched_at is None:
        return False
    return (
        committed_restores(row.target).filter(created_at__gt=row.switched_at).exists()
    )


@transaction.atomic
def store_check(read: ClusterMigration, check: SourceCheck) -> None:
    """Add what a check of the row `read` found, unless a later check is stored."""
    rows = _same_cut_over(read).filter(checked_revision__lt=check.revision)
    if (row := rows.select_for_update().first()) is None:
        return
    writes, has_unlisted = load_writes(row), not check.is_complete
    for new in check.writes:
        old = writes.get(new.key)
        if old is None and len(writes) >= MAX_LATE_WRITES:
            has_unlisted = True
        elif old is None:  # after unlisted writes, this may not be the key's first
            is_first = not row.has_unlisted_writes
            writes[new.key] = new if is_first else replace(new, existed=None)
        elif new.revision > old.revision:
            copied = old.copied_revision
            writes[new.key] = replace(new, existed=old.existed, copied_revision=copied)
    rows.update(
        late_writes=_dump(writes.values()),
        checked_revision=check.revision,
        has_unlisted_writes=row.has_unlisted_writes or has_unlisted,
    )


@transaction.atomic
def settle_writes(read: ClusterMigration, handled: Iterable[HandledWrite]) -> None:
    """Store the copies. A key that has been written again meanwhile stays open."""
    rows = _same_cut_over(read)
    if (row := rows.select_for_update().first()) is None:
        return
    writes = load_writes(row)
    for each in handled:
        done, old = each.write, writes[each.write.key]
        outcome = str(each.outcome) if old.revision == done.revision else ""
        latest = max(done, old, key=lambda write: write.copied_revision)
        writes[done.key] = replace(
            old,
            is_settled=old.is_settled or old.revision == done.revision,
            outcome=old.outcome or outcome,
            existed=latest.existed,
            copied_revision=latest.copied_revision,
        )
    rows.update(late_writes=_dump(writes.values()))


def _same_cut_over(row: ClusterMigration) -> QuerySet[ClusterMigration]:
    return ClusterMigration.objects.filter(pk=row.pk, switched_at=row.switched_at)


def _dump(writes: Iterable[RecordedWrite]) -> dict[str, Any]:
    return {fields.pop("key"): fields for fields in map(asdict, writes)}
