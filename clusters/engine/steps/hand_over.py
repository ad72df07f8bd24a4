"""The step that records on a host that no panel manages the cluster."""

from clusters.core.errors import BackendError
from clusters.core.outcome import Done, Outcome
from clusters.core.takeover.records import TakeoverRecord, newest_records
from clusters.core.text import say
from clusters.engine.hosts.takeover_records import write_record
from clusters.engine.job import Job
from clusters.engine.steps import lost_hosts
from clusters.engine.steps.base import StepHandler
from clusters.models import HandedOverCluster, Operation

_REFUSED = "refused"


class RecordHandOver(StepHandler):
    """Create the record, which also stops a panel that is restored from a backup.

    No host can prevent the hand-over: a later check of the host creates the record.
    """

    def observe(self, job: Job) -> TakeoverRecord | None:
        installation = job.backends.installation
        if _is_postponed(job):
            return None
        try:
            records = newest_records(job.driver.find_volumes(installation))
        except BackendError as error:
            job.scratch[_REFUSED] = error.code
            return None
        return records.get((installation, job.spec.name))

    def evaluate(self, job: Job, observed: TakeoverRecord | None) -> Outcome | None:
        if _is_postponed(job):
            return Done(
                message=say(
                    "postponed until the next successful check of {host}",
                    host=job.step.host,
                )
            )
        if observed is None or observed.epoch < _planned_record(job).epoch:
            return None
        return Done(message=say("volume {name}", name=observed.name))

    def apply(self, job: Job, observed: TakeoverRecord | None) -> None:
        try:
            write_record(job.driver, _planned_record(job), observed)
        except BackendError as error:  # such as a full disk
            job.scratch[_REFUSED] = error.code


def _is_postponed(job: Job) -> bool:
    return _REFUSED in job.scratch or lost_hosts.is_known_unusable(job)


def _planned_record(job: Job) -> TakeoverRecord:
    rows = HandedOverCluster.planned_by(Operation.objects.get(pk=job.operation))
    return next(row.record for row in rows if row.host.name == job.step.host)
