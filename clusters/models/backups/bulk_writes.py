"""Find the panel's own bulk writes that no backup has yet."""

import uuid
from collections.abc import Iterator
from datetime import datetime, timedelta

from django.db.models import Exists, OuterRef, Q

from clusters.core.backups.change_log import get_etcd_id
from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.clock import MAX_SKEW
from clusters.core.plan import StepKind
from clusters.core.text import Text
from clusters.models.audit import AuditEntry, Outcome
from clusters.models.change_log import ChangeRecorder
from clusters.models.cluster import Cluster
from clusters.models.operation import (
    FOR_ANALYSIS,
    IS_DRILL,
    OperationKind,
    OperationState,
)
from clusters.models.snapshot import Snapshot
from clusters.models.snapshot_schedule import SnapshotSchedule
from clusters.models.step import StepRecord, StepState

# How long the snapshot after a restore or write is tried, if it is preempted or fails.
FOLLOW_UP = timedelta(days=1)
# The operations that restored a cluster in place, or raised a new one's revision.
HAS_RESTORED = Q(
    steps__kind=StepKind.COMMIT_DATA, steps__state=StepState.SUCCEEDED
) | Q(kind=OperationKind.CREATE, request__raise_revision=True)
_RECORDING_SECONDS = 30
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


def has_backup(cluster: Cluster, written_at: datetime, now: datetime) -> bool:
    """Return whether a snapshot or the change log has the writes of that time."""
    is_saved = _has_snapshot_since(cluster, written_at)
    return is_saved or _is_logged(cluster, written_at, now)


def is_recording(recorder: ChangeRecorder, now: datetime) -> bool:
    return now.timestamp() - recorder.confirmed_at < _RECORDING_SECONDS


def is_log_of(recorder: ChangeRecorder, cluster: Cluster) -> bool:
    return bool(recorder.log) and get_etcd_id(recorder.log) == cluster.etcd_id


def _is_logged(cluster: Cluster, written_at: datetime, now: datetime) -> bool:
    """Return whether the change log has the writes, or is about to confirm them."""
    recorder = ChangeRecorder.objects.filter(pk=cluster.pk).first()
    if not (recorder and is_log_of(recorder, cluster) and recorder.has_current_base()):
        return False
    is_working = is_recording(recorder, now) and not Text.from_json(recorder.reason)
    return is_working or recorder.confirmed_at >= written_at.timestamp()


def _has_snapshot_since(cluster: Cluster, written_at: datetime) -> bool:
    """Ask the operations too, since a snapshot's time has no fraction of a second."""
    own = Snapshot.taken.plausible().filter(cluster_uuid=str(cluster.pk))
    later = cluster.operations.filter(created_at__gte=written_at)
    taken = later.filter(
        ~FOR_ANALYSIS, kind=OperationKind.SNAPSHOT, state=OperationState.SUCCEEDED
    )
    is_later = Q(taken_at__gt=written_at + _STAMP_DELAY)
    for drill in later.filter(IS_DRILL).values_list("pk", flat=True):
        is_later |= Q(manifest__operation=str(drill))
    return own.filter(is_later).exists() or taken.exists()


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
    columns = ("operation__cluster", "operation__finished_at", "result")
    for pk, ended, counts in steps.values_list(*columns):
        changes = map(counts.get, (KeyOutcome.RESTORED, KeyOutcome.SOURCE_DELETED))
        if KeyOutcome.RESTORED not in counts or any(changes):  # only its end counts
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
