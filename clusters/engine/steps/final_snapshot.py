"""The safety snapshot, also for a delete that follows an unfinished one."""

from collections.abc import Sequence
from dataclasses import replace

from clusters.core.backups.manifest import Manifest, SnapshotReason, describe_snapshot
from clusters.core.errors import BackendError
from clusters.core.etcd.ids import as_hex
from clusters.core.observed import RunState
from clusters.core.outcome import Done, Outcome
from clusters.core.plan import StepKind
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.engine.backups.final_expiry import find_expiry
from clusters.engine.backups.offline_snapshots import NOTHING_LEFT, save_most_advanced
from clusters.engine.job import Job
from clusters.engine.steps.snapshots import (
    SnapshotState,
    TakeSnapshot,
    find_room_failure,
)
from clusters.models import Cluster, Operation, Snapshot, StepRecord
from clusters.models.clusters.formation import was_never_seen_serving
from clusters.models.operation import READ_ONLY_KINDS, OperationKind
from clusters.models.step import StepState

_REUSED, _NO_DATA = "reused", "no_data"
# These leave the data as it is.
_HARMLESS_KINDS = (*READ_ONLY_KINDS, OperationKind.DELETE, OperationKind.REPAIR)


class TakeSafetySnapshot(TakeSnapshot):
    """Take the safety snapshot before a change; a failure blocks the change.

    A delete reuses the snapshot of an earlier one if the data still has its revision,
    or is gone. If no member runs, it reads their volumes.
    """

    def observe(self, job: Job) -> SnapshotState:
        observed = super().observe(job)
        return without_other_data(job, observed) if is_delete(job) else observed

    def evaluate(self, job: Job, observed: SnapshotState) -> Outcome | None:
        attempts = _find_earlier_deletes(job)
        earlier = _find_snapshot(attempts)
        if earlier and (_REUSED in job.scratch or _has_all_data(earlier, observed)):
            if earlier.expires_at:  # this delete decides how long it is kept
                job.backends.catalog.set_expiry(earlier.key, find_expiry(job))
            text = say(
                "reused from the earlier delete: {what}",
                what=describe_snapshot(earlier),
            )
            return Done(message=text, result={"key": earlier.key})
        if _NO_DATA in job.scratch:
            return Done(message=say("not needed: the cluster never formed"))
        if _reads_volumes(job, observed, attempts):
            reason = SnapshotReason.BEFORE_DELETE
            return None if earlier else find_room_failure(job, reason)
        return super().evaluate(job, observed)

    def apply(self, job: Job, observed: SnapshotState) -> None:
        attempts = _find_earlier_deletes(job)
        if not _reads_volumes(job, observed, attempts):
            super().apply(job, observed)
            return
        earlier, drivers = _find_snapshot(attempts), job.backends.drivers
        members = [m for m in job.spec.voters if drivers[m.host].facts().usable]
        try:
            saved = save_most_advanced(
                job, members, SnapshotReason.BEFORE_DELETE, earlier
            )
        except BackendError as error:
            if error.code != NOTHING_LEFT:
                raise
            if earlier is None:
                _require_unformed(job, members)
                job.scratch[_NO_DATA] = "yes"
                return
            saved = earlier
        if earlier and saved.key == earlier.key:
            job.scratch[_REUSED] = earlier.key


def is_delete(job: Job) -> bool:
    return Operation.objects.filter(
        pk=job.operation, kind=OperationKind.DELETE
    ).exists()


def _require_unformed(job: Job, read: Sequence[MemberSpec]) -> None:
    """Raise unless the members have no data because their create failed."""
    cluster = Cluster.objects.get(name=job.spec.name)
    if len(read) < len(job.spec.voters) or not was_never_seen_serving(cluster):
        text = say("No member of {name} has readable data.", name=cluster.name)
        raise BackendError(text, code=NOTHING_LEFT)


def without_other_data(job: Job, observed: SnapshotState) -> SnapshotState:
    """Ignore an export that started empty, and answers for a stopped member."""
    member = observed.source
    if member is None or not job.spec.is_stopped:
        return observed
    driver = job.backends.drivers[member.host]
    if not driver.facts().usable or _runs_own_instance(job, member):
        return observed
    is_unused = all(map(job.owns, driver.find_volume_users(job.spec.volume(member))))
    return replace(observed, source=None) if is_unused else observed


def _runs_own_instance(job: Job, member: MemberSpec) -> bool:
    driver = job.backends.drivers[member.host]
    instance = driver.find_instance(job.spec.instance(member))
    return bool(instance and job.owns(instance) and instance.state == RunState.RUNNING)


def _find_earlier_deletes(job: Job) -> list[Operation]:
    """Return a delete's earlier attempts since the last change, newest first."""
    own = Operation.objects.get(pk=job.operation)
    if own.kind != OperationKind.DELETE:
        return []
    before = Operation.objects.filter(cluster=own.cluster_id).exclude(pk=own.pk)
    if changed := before.filter(touched=True).exclude(kind__in=_HARMLESS_KINDS).first():
        before = before.filter(created_at__gt=changed.created_at)
    return list(before.filter(kind=OperationKind.DELETE))


def _find_snapshot(attempts: list[Operation]) -> Manifest | None:
    kinds = (StepKind.COPY_FIRST, StepKind.SAVE_AFTER_STOP)
    steps = StepRecord.objects.filter(
        operation__in=attempts, kind__in=kinds, state=StepState.SUCCEEDED
    )
    keys = [step.result.get("key") for step in steps]
    rows = Snapshot.objects.restorable().filter(key__in=keys, deleted_at=None)
    manifests = (Manifest.from_json(row.manifest) for row in rows)
    return max(manifests, key=lambda one: (one.revision, one.order), default=None)


def _has_all_data(earlier: Manifest, observed: SnapshotState) -> bool:
    """Return whether a running member, or a newer snapshot, has nothing more."""
    if taken := observed.taken:  # the members that are left may be behind
        return not taken.has_quorum and taken.revision < earlier.revision
    if observed.source is None:
        return False
    report = observed.reports[observed.source.name]
    if as_hex(report.cluster_id) != earlier.cluster_id or not report.revision:
        return False
    if not report.serves:
        return report.revision <= earlier.revision
    has_users = earlier.authentication or report.wants_login
    return report.revision == earlier.revision and not has_users


def _reads_volumes(
    job: Job, observed: SnapshotState, attempts: list[Operation]
) -> bool:
    if observed.taken or observed.source or not is_delete(job):
        return False
    if job.spec.is_stopped:
        return _find_snapshot(attempts) is not None
    if any(attempt.touched for attempt in attempts):
        return True
    drivers = job.backends.drivers
    reached = [m for m in job.spec.voters if drivers[m.host].facts().usable]
    return bool(reached) and not any(_runs_own_instance(job, m) for m in reached)
