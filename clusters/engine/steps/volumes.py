"""Steps that create and remove the data volumes of members."""

from contextlib import suppress

from clusters.core.errors import BackendError, Unavailable
from clusters.core.names import instance_name
from clusters.core.observed import ObservedObject
from clusters.core.outcome import Done, Outcome
from clusters.core.text import say
from clusters.drivers.base import networks_of
from clusters.engine.job import Job
from clusters.engine.steps.base import VOLUME, StepHandler, name_conflict_failure

# Most engines that restart are back by then.
_HOST_WAIT_SECONDS = 30.0
_UNREACHABLE = "away"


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

    def observe(self, job: Job) -> ObservedObject | None:
        return job.driver.find_volume(self.name(job))

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if observed is None:
            return Done(message=say("its data is gone"))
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

    A host that stays unreachable does not block deleting the cluster.
    """

    def name(self, job: Job) -> str:
        return job.step.target

    def observe(self, job: Job) -> ObservedObject | None:
        if job.step.host not in job.backends.drivers:  # the host was removed
            job.scratch[_UNREACHABLE] = job.step.host
            return None
        try:
            return super().observe(job)
        except Unavailable:
            if job.spec.on(job.step.host) or job.waited < _HOST_WAIT_SECONDS:
                raise
            job.scratch[_UNREACHABLE] = job.step.host
            return None

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if _UNREACHABLE in job.scratch:
            text = say(
                "{host} is unreachable: the data is left there", host=job.step.host
            )
            return Done(message=text)
        return super().evaluate(job, observed)

    def apply(self, job: Job, observed: ObservedObject | None) -> None:
        old = next(d for d in job.spec.old_data if d.volume == job.step.target)
        if all(member.name != old.member for member in job.spec.on(old.host)):
            leftover = job.driver.find_instance(
                instance_name(job.spec.name, old.member)
            )
            if leftover is not None and job.owns(leftover):
                job.driver.remove_instance(leftover.id)
        super().apply(job, observed)
        if not job.spec.on(old.host):
            _remove_network(job)


def _remove_network(job: Job) -> None:
    """Remove the cluster's network from a host that has no members left.

    Succeeds once the last container is gone. A network that is in use because two hosts
    share an engine stays.
    """
    spec = job.spec
    if not (spec.capabilities.networks and spec.owns_network):
        return
    name = spec.network_name
    with suppress(BackendError):
        observed = job.networks.find_network(name)
        if (
            observed is None
            or not job.owns(observed)
            or observed.id in _networks_in_use(job)
        ):
            return
        if job.networks.is_inside(name):
            job.networks.leave_network(name)
        job.networks.remove_network(observed.id)


def _networks_in_use(job: Job) -> set[str]:
    found = set()
    for host in job.spec.hosts:
        with suppress(BackendError):  # an unreachable engine is not this one
            networks = networks_of(job.backends.drivers[host])
            network = networks.find_network(job.spec.network_name)
            found |= {network.id} if network else set()
    return found
