"""The step that saves the writes that followed the first snapshot of a delete.

It runs once the members are removed. Their data is erased only if it succeeds.
"""

import json
from dataclasses import replace

from clusters.core.backups.manifest import Manifest, SnapshotReason
from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.topology import quorum
from clusters.core.observed import ObservedVolume
from clusters.core.outcome import Done, Outcome
from clusters.core.plan import StepKind
from clusters.core.spec import MemberSpec
from clusters.core.text import NOTHING, Text, say
from clusters.engine.backups.offline_snapshots import NOTHING_LEFT, save_most_advanced
from clusters.engine.job import Job
from clusters.engine.steps import stop_snapshots
from clusters.engine.steps.final_snapshot import is_delete
from clusters.engine.steps.snapshots import find_room_failure, with_step_tag
from clusters.models import StepRecord
from clusters.models.operation import OperationKind

_GAP = "gap"
_TOO_FEW_HOSTS = say("Too few of the members' hosts can be reached.")


class SaveLastWrites(stop_snapshots.SaveAfterStop):
    """In a delete, fail unless a snapshot has all the data that will be erased."""

    def evaluate(self, job: Job, observed: Manifest | None) -> Outcome | None:
        if not is_delete(job):
            return super().evaluate(job, observed)
        if not _find_first_key(job):
            return Done(message=say("not needed: the cluster never formed"))
        if observed is None:
            return find_room_failure(job, SnapshotReason.BEFORE_DELETE)
        outcome = super().evaluate(job, observed)
        if isinstance(outcome, Done) and (gap := job.scratch.get(_GAP)):
            return replace(outcome, result={**outcome.result, "why": json.loads(gap)})
        return outcome

    def apply(self, job: Job, observed: Manifest | None) -> None:
        if not is_delete(job):
            super().apply(job, observed)
            return
        try:
            saved, gap = _save(job)
        except Unavailable as error:
            if job.stop() or job.waited < stop_snapshots.RETRY_SECONDS:
                raise
            # The members are down, so do not wait for the step's timeout.
            raise BackendError(
                error.text, code=error.code, advice=error.advice
            ) from error
        if gap:
            job.scratch[_GAP] = json.dumps(gap.as_json())
        job.scratch["key"] = saved.key


def _find_first_key(job: Job) -> str:
    """Return the key of the snapshot that the delete has taken or reused."""
    step = StepRecord.objects.get(operation__pk=job.operation, kind=StepKind.COPY_FIRST)
    return str(step.result.get("key", ""))


def _save(job: Job) -> tuple[Manifest, Text]:
    """Return the snapshot with the latest data, and why it may lack some writes.

    Those writes are then on hosts that the delete skips, or were lost before it.
    """
    catalog, own = job.backends.catalog, with_step_tag(job)
    earlier = catalog.find_by_operation(
        own.operation, job.spec.name
    ) or catalog.folder.manifest(_find_first_key(job))
    members = _list_reachable(job)
    is_minority = len(members) < quorum(len(job.spec.voters))
    if is_minority and not job.skips_unreachable:
        raise Unavailable(_TOO_FEW_HOSTS, code="host_unusable")
    volumes = _find_volumes(job, members)
    # A majority's snapshot replaces one that is marked as possibly incomplete.
    has_majority = len(volumes) >= quorum(len(job.spec.voters))
    known = None if earlier and has_majority and not earlier.has_quorum else earlier
    try:
        saved = save_most_advanced(own, members, SnapshotReason.BEFORE_DELETE, known)
    except BackendError as error:
        if error.code != NOTHING_LEFT:
            raise
        if earlier is None or (volumes and not _has_begun_erasing(job)):
            # Without its advice, which is for a recovery.
            raise BackendError(error.text, code=error.code) from error
        return earlier, NOTHING if _has_begun_erasing(job) else error.text
    latest = max(saved, earlier or saved, key=lambda o: (o.revision, o.has_quorum))
    if saved.has_quorum or _has_begun_erasing(job):
        return latest, NOTHING
    if unreadable := [volume.name for volume in volumes if volume.read_error]:
        text = say("This data cannot be read: {names}.", names=", ".join(unreadable))
        raise BackendError(text, code=NOTHING_LEFT)
    lost = say("Most members have no readable data.")
    return latest, _TOO_FEW_HOSTS if is_minority else lost


def _list_reachable(job: Job) -> list[MemberSpec]:
    drivers = job.backends.drivers
    return [m for m in job.spec.voters if drivers[m.host].facts().usable]


def _find_volumes(job: Job, members: list[MemberSpec]) -> list[ObservedVolume]:
    drivers = job.backends.drivers
    found = (drivers[m.host].find_volume(job.spec.volume(m)) for m in members)
    return [volume for volume in found if volume and job.owns(volume)]


def _has_begun_erasing(job: Job) -> bool:
    """Return whether an earlier delete got past this step, and no member ran since."""
    steps = StepRecord.objects.filter(
        operation__cluster__name=job.spec.name,
        kind__in=(StepKind.REMOVE_VOLUME, StepKind.START_MEMBER),
        started_at__isnull=False,
    )
    last = steps.order_by("-started_at").values_list("operation__kind", flat=True)
    return last.first() == OperationKind.DELETE
