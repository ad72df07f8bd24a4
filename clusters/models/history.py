"""Load a cluster's history from its snapshots, segments and health checks."""

import uuid
from contextlib import suppress

from clusters.core.backups.history import History, RunningState
from clusters.core.backups.manifest import Manifest
from clusters.core.health.revision_times import RevisionTimes
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.plan import StepKind
from clusters.models.change_log import load_window
from clusters.models.cluster import Cluster
from clusters.models.observation import Observation
from clusters.models.operation import Operation, OperationKind
from clusters.models.revision_time import RevisionTime
from clusters.models.snapshot import Snapshot
from clusters.models.step import StepRecord, StepState

_DAMAGED_SNAPSHOT = ("restore_failed", "snapshot_differs", "snapshot_useless")


def load_history(cluster_uuid: str) -> History:
    """Return the history, also of a cluster that the database does not have."""
    cluster = None
    with suppress(ValueError):  # manifests and folders may have any name
        cluster = Cluster.objects.filter(pk=uuid.UUID(cluster_uuid)).first()
    rows = list(Snapshot.objects.filter(cluster_uuid=cluster_uuid, deleted_at=None))
    times, state = RevisionTimes(()), None
    if cluster:
        observed = Observation.objects.filter(cluster=cluster).first()
        reached = RevisionWatermark.from_facts(
            observed.cluster_facts if observed else {}
        )
        times = RevisionTime.read(cluster).with_reset(cluster.etcd_id, reached)
        state = _load_state(cluster, reached)
    history = History(
        (Manifest.from_json(row.manifest) for row in rows if not row.is_point_in_time),
        load_window(cluster_uuid),
        times,
        state,
    )
    history.remote = {row.key for row in rows if not row.is_here}
    history.local = {row.key for row in rows if row.is_for_analysis and not row.pinned}
    if cluster:
        _load_failures(history, cluster, rows)
    return history


def _load_state(cluster: Cluster, reached: RevisionWatermark) -> RunningState:
    rows = Snapshot.objects.filter(key=cluster.snapshot, deleted_at=None)
    row = rows.first() if cluster.snapshot else None
    start = Manifest.from_json(row.manifest) if row else None
    is_own = row is not None and row.cluster_uuid == str(cluster.pk)
    return RunningState(
        etcd_id=cluster.etcd_id,
        is_restored=bool(cluster.snapshot),
        restored=start if is_own else None,
        origin=None if is_own else start,
        has_unaccepted_reset=reached.went_back,
    )


def _load_failures(history: History, cluster: Cluster, rows: list[Snapshot]) -> None:
    """A test whose member could not start leaves no record but its operation."""
    damaged = Operation.objects.filter(cluster=cluster, code__in=_DAMAGED_SNAPSHOT)
    if not (failures := list(damaged.order_by("created_at").defer("plan"))):
        return
    tests = (one for one in failures if one.kind == OperationKind.PROVE)
    failed = {test.request["snapshot"]: test.created_at for test in tests}
    history.failed = {
        row.key
        for row in rows
        if row.key in failed and not (row.proven_at and row.proven_at > failed[row.key])
    }
    recoveries = damaged.filter(
        kind=OperationKind.RECOVER,
        steps__kind=StepKind.VERIFY_SNAPSHOT,
        steps__state=StepState.FAILED,
    )
    steps = StepRecord.objects.filter(
        operation__in=recoveries, kind=StepKind.REWIND_SNAPSHOT
    )
    keys = {result.get("key") for result in steps.values_list("result", flat=True)}
    written = [row for row in rows if row.is_point_in_time]
    # A later test of the same revision may have passed.
    history.failed_revisions = {_identify(s) for s in written if s.key in keys} - {
        _identify(row) for row in written if row.proven_at
    }


def _identify(row: Snapshot) -> tuple[str, int]:
    return row.manifest["cluster_id"], row.revision
