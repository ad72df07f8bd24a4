"""Time the work of a cut-over, and predict its write pause."""

from collections.abc import Collection
from dataclasses import asdict

from django.db.models import Max, Min

from clusters.core.backups.manifest import Manifest
from clusters.core.migration.results import Rehearsal
from clusters.core.outcome import Done, Outcome
from clusters.core.plan import StepKind
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.migration.comparison import read_leases_and_users
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.migration_target import WATCH_SECONDS
from clusters.engine.steps.restore import await_download, await_source, try_snapshot
from clusters.engine.steps.restore_state import get_source_snapshot, get_step_result
from clusters.models import StepRecord
from clusters.models.operation import OperationKind, OperationState

# The least time to check again, save the target's own data, and elect a leader.
_SWITCH_SECONDS = 2.5
# What each further member on a host adds to the time of one restore and start.
SHARED_HOST_FACTOR = 0.4
_TRIED = "tried"
_STARTING = (StepKind.CREATE_MEMBER, StepKind.START_MEMBER, StepKind.AWAIT_HEALTH)


class TimeRestore(StepHandler):
    """Test-restore the snapshot on a further host; another step judges its data."""

    def observe(self, job: Job) -> Manifest | None:
        return get_source_snapshot(job)

    def evaluate(self, job: Job, observed: Manifest | None) -> Outcome | None:
        if _TRIED in job.scratch:
            return Done(message=say("a member starts on it"))
        return await_source(job, observed)

    def apply(self, job: Job, observed: Manifest | None) -> None:
        if observed is not None:
            try_snapshot(job, observed)
            job.scratch[_TRIED] = observed.key


class EstimatePause(StepHandler):
    """Predict the time from a cut-over's request to the end of its proof."""

    def evaluate(self, job: Job, observed: None) -> Outcome:
        if (taken := get_source_snapshot(job)) is None:
            return await_download(job)
        found = Rehearsal(
            revision=taken.revision,
            size=taken.size,
            keys=taken.keys,
            pause_seconds=round(_predict_seconds(job, taken), 1),
            largest_value=get_step_result(job, StepKind.HASH_SOURCE).get("largest", 0),
        )
        hosts = [member.host for member in job.spec.voters]
        settings = get_step_result(job, StepKind.CHECK_SOURCE)
        seconds = round(found.pause_seconds)
        text = say("expect a write pause of about {seconds} s", seconds=seconds)
        return Done(message=text, result={**asdict(found), **settings, "hosts": hosts})


def _predict_seconds(job: Job, taken: Manifest) -> float:
    def find_longest(kinds: Collection[StepKind]) -> float:
        return max(
            (
                (step.finished_at - step.started_at).total_seconds()
                * (1 + SHARED_HOST_FACTOR * len(job.spec.on(step.host)[1:]))
                for step in steps.filter(kind__in=kinds)
                if step.started_at and step.finished_at
            ),
            default=0,
        )

    steps = StepRecord.objects.filter(operation__pk=job.operation)
    copy = find_longest([StepKind.COPY_SOURCE])
    restore = find_longest([StepKind.VERIFY_SNAPSHOT, StepKind.TIME_RESTORE])
    # The source is hashed during the restore, and the target for the proof.
    hashing = find_longest([StepKind.HASH_SOURCE])
    # One member starts to save the target's own data, and then all on the new data.
    switch = max(_SWITCH_SECONDS, 2 * find_start_seconds(job.spec.name))
    path = job.backends.catalog.folder.data(taken.key)
    if taken.etcd_version.startswith("3.4.") and read_leases_and_users(path).auth.users:
        switch += copy  # to check the passwords
    return max(WATCH_SECONDS, copy + max(restore, hashing)) + switch + hashing


def find_start_seconds(name: str) -> float:
    """Return how long the members took to start when the cluster was created."""
    span = StepRecord.objects.filter(
        operation__cluster__name=name,
        operation__kind=OperationKind.CREATE,
        operation__state=OperationState.SUCCEEDED,
        kind__in=_STARTING,
    ).aggregate(first=Min("started_at"), last=Max("finished_at"))
    has_times = span["first"] and span["last"]
    return float((span["last"] - span["first"]).total_seconds()) if has_times else 0
