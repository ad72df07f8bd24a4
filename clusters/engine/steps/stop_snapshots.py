"""The snapshots before and after a cluster is stopped.

A failure is reported, and the stop goes on, since it keeps the data.
"""

import json

from clusters.core.backups.manifest import Manifest, SnapshotReason, describe_snapshot
from clusters.core.errors import BackendError, Unavailable
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.text import Text, say
from clusters.engine.job import Job
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.snapshots import (
    SnapshotState,
    TakeSnapshot,
    find_room_failure,
    save_stopped_cluster,
    with_step_tag,
)

# The time for which a snapshot is tried again while a member or host does not answer.
RETRY_SECONDS = 20.0
_FAILURE = "failure"


class SaveBeforeStop(StepHandler):
    """Take a snapshot of a running member, if possible."""

    _snapshot = TakeSnapshot(reads_volumes=False)

    def observe(self, job: Job) -> SnapshotState | None:
        try:
            return self._snapshot.observe(job)
        except BackendError as error:
            _note_failure(job, error.text)
            return None

    def evaluate(self, job: Job, observed: SnapshotState | None) -> Outcome | None:
        try:
            outcome = self._snapshot.evaluate(job, observed) if observed else None
        except BackendError as error:  # authentication needs a quorum
            return _skipped(error.text)
        if isinstance(outcome, Failed):
            return _skipped(outcome.why)
        return outcome or _find_skip(job)

    def apply(self, job: Job, observed: SnapshotState) -> None:
        try:
            self._snapshot.apply(job, observed)
        except BackendError as error:
            _retry_or_note(job, error)


class SaveAfterStop(StepHandler):
    """Take a snapshot from the volumes, unless the first one has all their data."""

    def observe(self, job: Job) -> Manifest | None:
        catalog = job.backends.catalog
        if key := job.scratch.get("key"):
            catalog.index()
            return catalog.folder.manifest(key)
        return None

    def evaluate(self, job: Job, observed: Manifest | None) -> Outcome | None:
        if observed is None:
            return _find_skip(job)
        message = describe_snapshot(observed)
        if observed.operation != with_step_tag(job).operation:
            message = say("not needed: nothing was written since the snapshot")
        result = {"key": observed.key, "revision": observed.revision}
        return Done(message=message, result=result)

    def apply(self, job: Job, observed: Manifest | None) -> None:
        catalog, own = job.backends.catalog, with_step_tag(job)
        reason = SnapshotReason.BEFORE_CHANGE
        try:
            earlier = catalog.find_by_operation(
                own.operation, job.spec.name
            ) or catalog.find_by_operation(job.operation, job.spec.name)
            if failure := find_room_failure(job, reason):
                _note_failure(job, failure.why)
            else:
                job.scratch["key"] = save_stopped_cluster(own, reason, earlier).key
        except BackendError as error:
            _retry_or_note(job, error)


def _retry_or_note(job: Job, error: BackendError) -> None:
    if job.stop() or (isinstance(error, Unavailable) and job.waited < RETRY_SECONDS):
        raise error
    _note_failure(job, error.text)


def _note_failure(job: Job, why: Text) -> None:
    job.scratch[_FAILURE] = json.dumps(why.as_json())


def _find_skip(job: Job) -> Done | None:
    stored = job.scratch.get(_FAILURE)
    return _skipped(Text.from_json(json.loads(stored))) if stored else None


def _skipped(why: Text) -> Done:
    message = say("no snapshot could be taken: {why}", why=why)
    return Done(message=message, result={"why": why.as_json()})
