"""Steps that create and remove the data volumes of members."""

from clusters.core.errors import BackendError, Unavailable
from clusters.core.names import instance_name
from clusters.core.observed import ObservedObject
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.text import say
from clusters.engine.hosts import left_behind
from clusters.engine.job import Job
from clusters.engine.steps import lost_hosts
from clusters.engine.steps.base import GONE, VOLUME, StepHandler, name_conflict_failure
from clusters.engine.steps.networks import release_network

_UNREACHABLE, _CLEANED = "away", "cleaned"
# The wait for a superseded member's data to be read; below a delete's step timeout.
READ_WAIT_SECONDS = 480.0


class CreateVolume(StepHandler):
    """Create the data volume of one member."""

    def observe(self, job: Job) -> ObservedObject | None:
        return job.driver.find_volume(job.volume)

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if observed is None:
            return None
        if not job.owns(observed):
            return name_conflict_failure(VOLUME, observed)
        return Done(message=say("volume {name}", name=observed.name))

    def apply(self, job: Job, observed: ObservedObject | None) -> None:
        job.driver.create_volume(job.volume, job.labels)


class RemoveVolume(StepHandler):
    """Delete the data volume of one member for good."""

    def name(self, job: Job) -> str:
        return job.volume

    def is_cleanup(self, job: Job) -> bool:
        return lost_hosts.member_has_left(job)

    def observe(self, job: Job) -> ObservedObject | None:
        return job.driver.find_volume(self.name(job))

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if observed is None:
            return Done(message=say("its data is gone"), result=GONE)
        if not job.owns(observed):
            return Done(
                message=say(
                    "the volume {name} does not belong to this cluster: not removed",
                    name=observed.name,
                )
            )
        return None

    def apply(self, job: Job, observed: ObservedObject | None) -> None:
        job.driver.remove_volume(self.name(job))


class RemoveOldData(RemoveVolume):
    """Remove a former member's volume, and its container if one is left.

    A host that stays unreachable does not block deleting the cluster. The volume of a
    superseded member is kept unless its writes are known or saved in a snapshot.
    """

    def name(self, job: Job) -> str:
        return job.step.target

    def is_cleanup(self, job: Job) -> bool:
        return False  # it holds data, so even a host known to be down is waited for

    def observe(self, job: Job) -> ObservedObject | None:
        if job.step.host not in job.backends.drivers:  # the host was removed
            job.scratch[_UNREACHABLE] = job.step.host
            return None
        try:
            return super().observe(job)
        except BackendError as error:
            is_lost = (
                job.waited >= lost_hosts.HOST_WAIT_SECONDS
                if isinstance(error, Unavailable)
                else lost_hosts.is_known_unusable(job)  # reinstalled, for example
            )
            if job.spec.on(job.step.host) or not is_lost:
                raise
            job.scratch[_UNREACHABLE] = job.step.host
            return None

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if _UNREACHABLE in job.scratch:
            text = say(
                "{host} is unreachable: the data is left there", host=job.step.host
            )
            return Done(message=text)
        # Asked first: a read that ends between the queries must not look failed.
        is_due = left_behind.is_awaiting_first_read(job.step.host, job.step.target)
        if _must_keep(job, observed):
            is_disabled = _CLEANED in job.scratch
            return _wait_or_keep(job, is_read_due=is_due) if is_disabled else None
        if not job.spec.on(job.step.host) and _CLEANED not in job.scratch:
            return None  # an instance or a network may be left without the volume
        if observed is None and job.skips is not None:  # the rollback of a restore
            text = say("the restored copy is discarded; no client has used it")
            return Done(message=text, result=GONE)
        return super().evaluate(job, observed)

    def apply(self, job: Job, observed: ObservedObject | None) -> None:
        old = next(d for d in job.spec.old_data if d.volume == job.step.target)
        if all(member.name != old.member for member in job.spec.on(old.host)):
            leftover = job.driver.find_instance(
                instance_name(job.spec.name, old.member)
            )
            # If two hosts share an engine, the name may be that of the replacement.
            if (
                leftover is not None
                and job.owns(leftover)
                and job.driver.instance_config(leftover.id).volume == old.volume
            ):
                job.driver.remove_instance(leftover.id)
        if _must_keep(job, observed):
            left_behind.request_read(job.spec.name, old)
        elif observed is not None and job.owns(observed):
            super().apply(job, observed)
        if not job.spec.on(old.host):
            release_network(job)
        job.scratch[_CLEANED] = old.volume


def _must_keep(job: Job, volume: ObservedObject | None) -> bool:
    if volume is None or not job.owns(volume):
        return False
    return left_behind.may_hold_unsaved_writes(
        job.spec.name, job.step.host, volume.name
    )


def _wait_or_keep(job: Job, *, is_read_due: bool) -> Outcome:
    if is_read_due and job.waited < READ_WAIT_SECONDS:
        text = say("the panel is checking this data for writes to save")
        return NotYet(why=text, retry_in=1)
    return Done(
        message=say(
            "the volume {name} is kept on {host}: it may have writes that no snapshot "
            "has",
            name=job.step.target,
            host=job.step.host,
        )
    )
