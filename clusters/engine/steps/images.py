"""The step that pulls the image for a host's members."""

from clusters.core.etcd.images import full_reference
from clusters.core.observed import ObservedImage
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.plan.discovery import DNS_IMAGE
from clusters.core.reconfiguration.wal_replay import former_release
from clusters.core.text import say
from clusters.engine.health.host_trial import complete_trial
from clusters.engine.job import Job
from clusters.engine.steps.base import StepHandler


def get_image_reference(job: Job) -> str:
    """Return the image or etcd version to pull on this step's host."""
    spec = former_release(job.spec) if _is_for_former_release(job) else job.spec
    if not spec.capabilities.images:
        return spec.version
    if job.step.target == DNS_IMAGE:
        return job.backends.discovery_context.dns_image
    repository = job.backends.repositories[job.step.host]
    return full_reference(spec.image, repository, spec.version)


def _is_for_former_release(job: Job) -> bool:
    spec = job.spec
    return bool(spec.saves_raft_snapshot) and job.step.target == spec.former_version


class PullImage(StepHandler):
    """Fetch the image, and pin what was fetched."""

    def observe(self, job: Job) -> ObservedImage | None:
        return job.driver.find_image(get_image_reference(job))

    def evaluate(self, job: Job, observed: ObservedImage | None) -> Outcome | None:
        if observed is None:
            return None
        return Done(
            message=say(
                "{reference} is {pinned}",
                reference=observed.reference,
                pinned=observed.pinned,
            ),
            result={} if _is_for_former_release(job) else {"pinned": observed.pinned},
        )

    def apply(self, job: Job, observed: ObservedImage | None) -> None:
        job.driver.pull_image(get_image_reference(job), job.progress, job.stop)
        if job.spec.capabilities.units and not job.stop():
            complete_trial(job.step.host)

    def verify(self, job: Job, observed: ObservedImage | None) -> Outcome | None:
        if observed is None and job.stop():
            return NotYet(why=say("the pull was cancelled"), retry_in=1.0)
        return self.evaluate(job, observed)
