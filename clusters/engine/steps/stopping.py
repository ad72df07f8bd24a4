"""Stop a member, never before the others can do without it."""

from collections.abc import Iterator
from dataclasses import dataclass

from clusters.core.member_rules import BREAKS_QUORUM
from clusters.core.observed import ObservedInstance, RunState
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.text import say
from clusters.core.topology import quorum
from clusters.engine.job import Job
from clusters.engine.probes import probe_members
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.members import missing_instance_failure

POLL_SECONDS = 0.2


@dataclass(frozen=True, kw_only=True, slots=True)
class StopState:
    """The member, and those that must serve first."""

    instance: ObservedInstance | None
    awaited: tuple[str, ...]


class StopMember(StepHandler):
    """It has ended in good order, and nothing but the panel starts it again."""

    def observe(self, job: Job) -> StopState:
        instance = job.driver.find_instance(job.instance)
        runs = instance is not None and instance.state == RunState.RUNNING
        awaited = tuple(_find_awaited_members(job)) if runs else ()
        return StopState(instance=instance, awaited=awaited)

    def evaluate(self, job: Job, seen: StopState) -> Outcome | None:
        if (gone := missing_instance_failure(job, seen.instance)) is not None:
            return gone
        there = seen.instance
        if there is not None and there.state in {RunState.EXITED, RunState.CREATED}:
            return Done(message=say("{name} is stopped", name=job.member.name))
        if seen.awaited:
            names = ", ".join(seen.awaited)
            why = say("{names} must be serving before this member stops", names=names)
            return NotYet(why=why, retry_in=POLL_SECONDS)
        return None

    def apply(self, job: Job, seen: StopState) -> None:
        if seen.instance is not None and job.owns(seen.instance):
            job.driver.stop_instance(seen.instance.id)


def _find_awaited_members(job: Job) -> Iterator[str]:
    """Whoever was restarted before it, and as many others as a quorum needs."""
    if BREAKS_QUORUM in job.accepted:
        return
    reports = probe_members(job.spec, job.backends)
    voters = [member for member in job.spec.voters if member.counts]
    others = [member for member in voters if member != job.member]
    down = [member for member in others if not reports[member.name].serves]
    lacks_quorum = len(others) - len(down) < quorum(len(voters))
    for member in down:
        comes_back = member.name in job.spec.named and not member.is_stopped
        if lacks_quorum or comes_back:
            yield member.name
