"""The step that restarts a new learner once if its join has stalled.

Each stage is stored with the step before its call is made. So another worker finishes
the restart, does not repeat it, and does not take the stopped learner for a crash.
"""

from contextlib import suppress
from dataclasses import dataclass

from clusters.core.errors import BackendError, Unavailable
from clusters.core.members.stalled_join import STALL_SECONDS, JoinState, may_restart
from clusters.core.observed import ObservedInstance, RunState
from clusters.core.operations.observations import RestartStage
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.membership import instance_failure

POLL_SECONDS = 0.02
_REFUSED = "refused"


@dataclass(frozen=True, kw_only=True, slots=True)
class JoinProgress:
    """The learner's instance, the state of its join, and whether it may be stopped."""

    instance: ObservedInstance | None
    state: JoinState = JoinState.PENDING
    may_stop: bool = False


class RestartStalledLearner(StepHandler):
    """Wait until the learner answers or stalls, but no longer than a stall lasts."""

    def observe(self, job: Job) -> JoinProgress:
        instance, stage = job.driver.find_instance(job.instance), _get_stage(job)
        if instance is None or instance.state != RunState.RUNNING or stage == "start":
            return JoinProgress(instance=instance)
        state = JoinState.STALLED
        if stage is None:
            state = job.etcd.probe_join(job.member.name, int(job.member.etcd_id, 16))
        may_stop = state is JoinState.STALLED and _may_stop(job)
        return JoinProgress(instance=instance, state=state, may_stop=may_stop)

    def evaluate(self, job: Job, observed: JoinProgress) -> Outcome | None:
        stage = _get_stage(job)
        if stage and _is_stopped(job, observed.instance):
            return None if stage == "start" else _enter(job, "start")
        return instance_failure(job, observed.instance) or _decide(job, observed)

    def apply(self, job: Job, observed: JoinProgress) -> None:
        if observed.instance is None:
            return
        if _get_stage(job) == "start":
            job.driver.start_instance(observed.instance.id)
            return
        try:
            job.driver.stop_instance(observed.instance.id)
        except Unavailable:
            raise
        except BackendError:  # the stall also ends by itself
            job.scratch[_REFUSED] = "yes"

    def verify(self, job: Job, observed: JoinProgress) -> Outcome | None:
        has_started = _get_stage(job) == "start"
        failure = instance_failure(job, observed.instance) if has_started else None
        return failure or self.evaluate(job, observed)

    def abandon(self, job: Job) -> None:
        """Start the learner again, so that the health check finds no stopped member."""
        with suppress(BackendError):
            found = job.driver.find_instance(job.instance) if _get_stage(job) else None
            if found is not None and _is_stopped(job, found):
                job.driver.start_instance(found.id)


def _decide(job: Job, observed: JoinProgress) -> Outcome | None:
    """Return the outcome for a running learner, or None if it is to be stopped."""
    if (stage := _get_stage(job)) == "start":
        return Done(message=say("restarted, because its join had stalled"))
    if observed.may_stop and _REFUSED not in job.scratch:
        return None if stage else _enter(job, "stop")
    if observed.state is JoinState.PENDING and job.waited < STALL_SECONDS:
        reason = say("{name} is copying the data", name=job.member.name)
        return NotYet(why=reason, retry_in=POLL_SECONDS)
    return Done(message=say("not restarted"))


def _get_stage(job: Job) -> RestartStage | None:
    return job.observed.get("restart")


def _enter(job: Job, stage: RestartStage) -> NotYet:
    """End the attempt, which stores the stage."""
    job.record({"restart": stage})
    return NotYet(why=say("restarting {name}", name=job.member.name), retry_in=0.0)


def _is_stopped(job: Job, found: ObservedInstance | None) -> bool:
    return found is not None and job.owns(found) and found.state == RunState.EXITED


def _may_stop(job: Job) -> bool:
    """Ask the others: the learner's own list would miss a later promotion."""
    others = [member.name for member in job.spec.voters if member != job.member]
    reports = job.etcd.probe_all(others, PROBE_TIMEOUT)
    serving = {name: report for name, report in reports.items() if report.serves}
    if not serving:
        return False
    try:
        listed = job.etcd.membership(min(serving)).listed()
    except BackendError:
        return False
    entry = next((one for one in listed if f"{one.id:x}" == job.member.etcd_id), None)
    return may_restart(entry, job.spec.version, serving.values())
