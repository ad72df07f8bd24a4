"""State shared between the steps of a restore or a recovery."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from django.db.models import Max, Q, QuerySet
from django.utils import timezone

from clusters.core.backups.manifest import (
    CLONED_SNAPSHOT,
    OWN_SNAPSHOT,
    POINT_IN_TIME_SNAPSHOT,
    RECORDED_SNAPSHOT,
    Manifest,
    SnapshotReason,
)
from clusters.core.backups.revisions import MARGIN, unrecorded_bumps
from clusters.core.errors import BackendError
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.members import split
from clusters.core.observed import MemberReport, RunState
from clusters.core.plan import StepKind
from clusters.core.plan.migration import SOURCE_SNAPSHOT, TESTED_SOURCE_SNAPSHOT
from clusters.core.plan.restore import PRE_RESTORE_DATA
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say
from clusters.engine.health.cluster_id import exclude_foreign_reports
from clusters.engine.job import Job
from clusters.engine.probes import probe_members
from clusters.models import Cluster, Observation, Operation, Snapshot, StepRecord
from clusters.models.operation import OperationKind
from clusters.models.step import StepState

HIGHEST_REVISION_KEY = "highest_revision"
# Placeholders in `ClusterSpec.snapshot`, and the step that takes the snapshot.
TAKEN_BY = {
    OWN_SNAPSHOT: StepKind.TAKE_OFFLINE_SNAPSHOT,
    RECORDED_SNAPSHOT: StepKind.WRITE_POINT_IN_TIME,
    POINT_IN_TIME_SNAPSHOT: StepKind.WRITE_POINT_IN_TIME,
    CLONED_SNAPSHOT: StepKind.CLONE_SOURCE,
    SOURCE_SNAPSHOT: StepKind.COPY_SOURCE,
    TESTED_SOURCE_SNAPSHOT: StepKind.COPY_SOURCE,
    PRE_RESTORE_DATA: StepKind.SAVE_PREVIOUS_DATA,
}

_BEFORE_A_BUMP = (SnapshotReason.BEFORE_RESTORE.value, SnapshotReason.RECOVERY.value)


def get_step_result(job: Job, kind: StepKind) -> Mapping[str, Any]:
    """Return the result of a finished step of this operation, or an empty dict."""
    return read_result(job.operation, kind)


def read_result(operation: str, kind: StepKind) -> Mapping[str, Any]:
    done = StepRecord.objects.filter(
        operation__pk=operation, kind=kind, state=StepState.SUCCEEDED
    )
    return done.values_list("result", flat=True).first() or {}


def get_saved_snapshot(job: Job, kind: StepKind) -> Manifest | None:
    key = get_step_result(job, kind).get("key")
    return job.backends.catalog.folder.manifest(key) if key else None


def get_source_snapshot(job: Job) -> Manifest | None:
    """Return the snapshot that the operation restores."""
    key = _get_source_key(job.operation, job.spec)
    return job.backends.catalog.folder.manifest(key) if "/" in key else None


def find_copied_snapshot(job: Job) -> Manifest | None:
    """Return the snapshot that a create names, from which it may write its own."""
    creates = Operation.objects.filter(pk=job.operation, kind=OperationKind.CREATE)
    key = creates.values_list("request__snapshot", flat=True).first()
    row = Snapshot.objects.filter(key=key).first() if key else None
    return Manifest.from_json(row.manifest) if row else None


def _get_source_key(operation: str, spec: ClusterSpec) -> str:
    """Resolve a placeholder, if the step that takes the snapshot has finished."""
    if (key := spec.snapshot) not in TAKEN_BY:
        return key
    kinds = [StepKind.WRITE_POINT_IN_TIME] if spec.compares_log else []
    keys = (read_result(operation, kind).get("key") for kind in (*kinds, TAKEN_BY[key]))
    return next(filter(None, keys), key)


def with_old_members(job: Job) -> Job:
    """Return the job with the stored definition instead of the planned one."""
    return replace(job, spec=Cluster.objects.get(name=job.spec.name).to_spec())


def get_sides(job: Job) -> list[list[str]]:
    """Return the sides of a split cluster that is recovered from the first of them."""
    rows = Operation.objects.filter(pk=job.operation)
    return rows.values_list("request__sides", flat=True).first() or []


def require_no_quorum(old: Job) -> None:
    """Raise if a linearizable read succeeds: a quorum may accept more writes."""
    if any(report.serves for report in _reports(old).values()):
        raise BackendError(
            say("{name} has a quorum again.", name=old.spec.name),
            code="has_quorum",
            advice=say(
                "No recovery is needed. If members are still down, take the next step "
                "that the cluster's page shows."
            ),
        )


def require_stoppable(old: Job) -> None:
    """Raise if a member serves that the panel cannot stop.

    Its later writes would be missing from the snapshot of its side.
    """
    serving = [name for name, report in _reports(old).items() if report.serves]
    if names := [n for n in serving if not _has_running(old, old.spec.member(n))]:
        raise BackendError(
            split.describe_unstoppable(names), code=split.CODE, advice=split.STOP_ADVICE
        )


def _has_running(job: Job, member: MemberSpec) -> bool:
    driver = job.backends.drivers.get(member.host)
    if driver is None or not driver.facts().usable:
        return False
    instance = driver.find_instance(job.spec.instance(member))
    return instance is not None and instance.state == RunState.RUNNING


def find_highest_revision(old: Job, source: Manifest | None) -> int:
    """Return the highest revision that the cluster or a predecessor has served.

    Any one source can be missing: members may be gone, snapshots deleted, and the last
    restore not yet observed.
    """
    cluster = Cluster.objects.get(name=old.spec.name)
    names = _related_names(cluster, source)
    if source is not None and not old.formed:
        names |= _find_migration_targets(source)
    # The source of a new cluster may still serve, far above its snapshots.
    observed = Observation.objects.filter(
        cluster__name__in={cluster.name} if old.formed else names
    )
    snapshots = Snapshot.objects.filter(
        cluster_name__in=names, manifest__uploaded=False
    )
    restores = StepRecord.objects.filter(operation__cluster_name__in=names)
    commits = restores.filter(kind=StepKind.COMMIT_DATA)
    creates = restores.filter(
        kind=StepKind.PREPARE_RESTORE, operation__kind=OperationKind.CREATE
    )
    is_foreign = not old.formed and source is not None and _is_foreign(source)
    return max(
        _highest_from_snapshots(snapshots, commits, is_foreign=is_foreign),
        *(
            RevisionWatermark.from_facts(o.cluster_facts).highest_revision
            for o in observed
        ),
        *(report.revision for report in _reports(old).values()),
        *(int(step.result.get(HIGHEST_REVISION_KEY, 0)) for step in commits),
        *(
            int(s.result[HIGHEST_REVISION_KEY]) + MARGIN
            for s in creates
            if HIGHEST_REVISION_KEY in s.result
        ),
    )


def _highest_from_snapshots(
    snapshots: QuerySet[Snapshot], commits: QuerySet[StepRecord], *, is_foreign: bool
) -> int:
    """Return the snapshots' highest revision, plus the bumps that the journal lacks."""
    found = snapshots.aggregate(revision=Max("revision"), newest=Max("taken_at"))
    if found["newest"] is None:
        return 0
    committed = {str(step.operation_id) for step in commits}
    before_bumps = snapshots.filter(manifest__reason__in=_BEFORE_A_BUMP)
    raised = (
        row.revision + MARGIN
        for row in before_bumps
        if row.manifest.get("operation") not in committed
    )
    highest: int = max((found["revision"], *raised))
    age = (timezone.now() - found["newest"]).total_seconds()
    return highest + unrecorded_bumps(age) if is_foreign else highest


def _is_foreign(source: Manifest) -> bool:
    """Return whether the snapshot's cluster was managed by another panel."""
    end_of_second = datetime.fromisoformat(source.taken_at) + timedelta(seconds=1)
    return not Operation.objects.filter(
        cluster_name=source.cluster, created_at__lt=end_of_second
    ).exists()


def _related_names(cluster: Cluster, source: Manifest | None) -> set[str]:
    """Return the names of clusters that may have had the same clients.

    These are this cluster, the cluster of `source`, and that one's earlier copies.
    """
    if source is None:
        return {cluster.name}
    copies = Operation.objects.filter(
        Q(request__snapshot__startswith=f"{source.cluster_uuid}/")
        | Q(request__clone__cluster_uuid=source.cluster_uuid),
        kind=OperationKind.CREATE,
        request__raise_revision=True,
    )
    names = copies.values_list("cluster_name", flat=True)
    return {cluster.name, source.cluster, *names}


def _find_migration_targets(source: Manifest) -> set[str]:
    """Return the clusters that a cut-over gave the data and clients of its cluster."""
    commits = StepRecord.objects.filter(
        kind=StepKind.COMMIT_DATA,
        result__snapshot__startswith=f"{source.cluster_uuid}/",
    )
    return set(commits.values_list("operation__cluster_name", flat=True))


def build_commit_result(operation: str, planned: ClusterSpec) -> dict[str, Any]:
    """Build the result stored with the restored definition, from the database only."""
    key = _get_source_key(operation, planned)
    restored = Snapshot.objects.filter(key=key).first()
    before = read_result(operation, StepKind.PREPARE_RESTORE).get(
        HIGHEST_REVISION_KEY, 0
    )
    highest = max(before, restored.revision if restored else 0)
    return {
        "snapshot": key,
        "revision": restored.revision if restored else 0,
        "keys": restored.manifest["keys"] if restored else None,
        "taken_at": restored.manifest["taken_at"] if restored else "",
        "replaced": read_result(operation, StepKind.TAKE_OFFLINE_SNAPSHOT).get(
            "key", ""
        ),
        HIGHEST_REVISION_KEY: highest + MARGIN if planned.raises_revision else highest,
    }


def _reports(job: Job) -> Mapping[str, MemberReport]:
    return exclude_foreign_reports(job.spec, probe_members(job.spec, job.backends))
