"""Find the panel's own bulk writes that no backup has yet."""

import uuid
from collections.abc import Iterator
from datetime import datetime, timedelta

from django.db.models import Exists, OuterRef, Q

from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.clock import MAX_SKEW
from clusters.core.plan import StepKind
from clusters.models import AuditEntry, Cluster, Snapshot, SnapshotSchedule, StepRecord
from clusters.models.audit import Outcome
from clusters.models.operation import FOR_ANALYSIS, OperationKind, OperationState
from clusters.models.step import StepState

# Late writes are copied without an operation, so only the audit log records them.
_LATE_WRITES = ("migration.copy_writes", "migration.overwrite")
# A snapshot gets its time just after etcd has fixed its data.
_STAMP_DELAY = timedelta(seconds=5)


def find_bulk_writes(since: datetime, now: datetime) -> dict[uuid.UUID, datetime]:
    """Return when each cluster's last write that calls for a snapshot ended.

    One that a wrong clock has postdated is left out: no snapshot would be later.
    """
    period = since, now + timedelta(seconds=MAX_SKEW)
    writes = (*_find_operations(period), *_find_late_writes(period))
    return dict(sorted(writes, key=lambda write: write[1]))


def has_snapshot_since(cluster: Cluster, written_at: datetime) -> bool:
    """Ask the operations too, since a snapshot's time has no fraction of a second."""
    own = Snapshot.taken.plausible().filter(cluster_uuid=str(cluster.pk))
    taken = cluster.operations.filter(
        ~FOR_ANALYSIS,
        kind=OperationKind.SNAPSHOT,
        state=OperationState.SUCCEEDED,
        created_at__gte=written_at,
    )
    return own.filter(taken_at__gt=written_at + _STAMP_DELAY).exists() or taken.exists()


def _find_operations(
    period: tuple[datetime, datetime],
) -> Iterator[tuple[uuid.UUID, datetime]]:
    """Include those that failed or were canceled, which keep what they have written."""
    # It has the data from before the writes, and would otherwise stay the newest.
    own_snapshot = StepRecord.objects.filter(
        operation=OuterRef("operation"),
        kind=StepKind.SAVE_HISTORY,
        state=StepState.SUCCEEDED,
    )
    steps = StepRecord.objects.filter(
        Q(operation__cluster__snapshot_schedule__isnull=False) | Exists(own_snapshot),
        kind__in=(StepKind.RESTORE_KEYS, StepKind.IMPORT_KEYS),
        started_at__isnull=False,
        operation__cluster__isnull=False,
        operation__finished_at__range=period,
    )
    columns = ("operation__cluster", "operation__finished_at", "state", "result")
    for pk, ended, state, counts in steps.values_list(*columns):
        changes = map(counts.get, (KeyOutcome.RESTORED, KeyOutcome.SOURCE_DELETED))
        if state != StepState.SUCCEEDED or any(changes):
            yield pk, ended


def _find_late_writes(
    period: tuple[datetime, datetime],
) -> Iterator[tuple[uuid.UUID, datetime]]:
    """Include those that etcd did not confirm, which it may have applied."""
    entries = AuditEntry.objects.filter(
        action__in=_LATE_WRITES,
        at__range=period,
        outcome__in=(Outcome.SUCCEEDED, Outcome.FAILED),
        cluster_id__in=SnapshotSchedule.objects.values("pk"),
    )
    yield from ((pk, at) for pk, at in entries.values_list("cluster_id", "at") if pk)
