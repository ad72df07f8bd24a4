"""Steps for the Docker network on which containers reach each other by name."""

from clusters.core.observed import ObservedObject
from clusters.core.outcome import Done, Outcome
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.steps.base import NETWORK, StepHandler, name_conflict_failure


class CreateNetwork(StepHandler):
    """Create the cluster's own network."""

    def observe(self, job: Job) -> ObservedObject | None:
        return job.networks.find_network(job.step.target)

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if observed is None:
            return None
        if not job.owns(observed):
            return name_conflict_failure(NETWORK, observed)
        return Done(message=say("network {name}", name=observed.name))

    def apply(self, job: Job, observed: ObservedObject | None) -> None:
        job.networks.create_network(job.step.target, job.labels, job.spec.ticket.subnet)


class RemoveNetwork(StepHandler):
    """Remove the cluster's own network."""

    def observe(self, job: Job) -> ObservedObject | None:
        return job.networks.find_network(job.step.target)

    def evaluate(self, job: Job, observed: ObservedObject | None) -> Outcome | None:
        if observed is None:
            return Done(message=say("the network is removed"))
        if not job.owns(observed):
            return Done(
                message=say(
                    "the network {name} does not belong to this cluster: not removed",
                    name=observed.name,
                )
            )
        return None

    def apply(self, job: Job, observed: ObservedObject | None) -> None:
        if observed is not None and job.owns(observed):
            job.networks.remove_network(observed.id)


class JoinNetwork(StepHandler):
    """Let the panel's own container reach the members by name."""

    def observe(self, job: Job) -> bool | None:
        return job.networks.is_inside(job.step.target)

    def evaluate(self, job: Job, observed: bool | None) -> Outcome | None:  # noqa: FBT001
        if observed is False:
            return None
        return Done(message=say("the panel is connected to the network"))

    def apply(self, job: Job, observed: bool | None) -> None:  # noqa: FBT001
        job.networks.join_network(job.step.target)


class LeaveNetwork(StepHandler):
    """Take the panel's own container off the network again."""

    def observe(self, job: Job) -> bool | None:
        if job.networks.find_network(job.step.target) is None:
            return False
        return job.networks.is_inside(job.step.target)

    def evaluate(self, job: Job, observed: bool | None) -> Outcome | None:  # noqa: FBT001
        if observed:
            return None
        return Done(message=say("the panel is not connected to the network"))

    def apply(self, job: Job, observed: bool | None) -> None:  # noqa: FBT001
        job.networks.leave_network(job.step.target)
