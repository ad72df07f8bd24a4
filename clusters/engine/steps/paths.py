"""The step that checks the network paths between machines."""

from clusters.core.outcome import Done, Outcome
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.preflight.paths import PathCheck, PathReport
from clusters.engine.steps.base import StepHandler, evaluate_findings


class CheckPaths(StepHandler):
    """Check the members' ports from every machine; the probes leave nothing behind."""

    def observe(self, job: Job) -> PathReport:
        return PathCheck(job).run()

    def evaluate(self, job: Job, observed: PathReport) -> Outcome | None:
        if observed.blocked:
            return evaluate_findings(observed.blocked, job.accepted)
        message = say("paths open: {count}", count=observed.checked)
        if observed.skipped:
            message = say(
                "paths open: {count}; not checked on {hosts}",
                count=observed.checked,
                hosts=", ".join(observed.skipped),
            )
        return Done(message=message)

    def abandon(self, job: Job) -> None:
        PathCheck(job).close()
