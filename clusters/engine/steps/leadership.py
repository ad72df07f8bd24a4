"""Steps that move the leadership of a cluster."""

from clusters.core.errors import Unavailable
from clusters.core.operations.advice import repair_first
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.membership import MembershipState, fetch_membership
from clusters.engine.steps.restore_state import with_old_members


class MoveLeader(StepHandler):
    """Make the chosen member the leader."""

    def observe(self, job: Job) -> MembershipState:
        return fetch_membership(job)

    def evaluate(self, job: Job, observed: MembershipState) -> Outcome | None:
        name, chosen = job.member.name, observed.by_name.get(job.member.name, 0)
        if chosen and observed.leader == chosen:
            return Done(message=say("{name} is the leader", name=name))
        if chosen in observed.serving:
            return None
        return Failed(
            code="member_down",
            why=say("{name} is not serving, so it cannot be the leader.", name=name),
            advice=repair_first(job.spec),
        )

    def apply(self, job: Job, observed: MembershipState) -> None:
        observed.calls.move_leader(observed.by_name[job.member.name])


class HandOverLeadership(StepHandler):
    """Move leadership off a departing member; an election pauses writes longer."""

    def observe(self, job: Job) -> MembershipState | None:
        # A replacement's plan has the new member, which may have another address.
        probed = with_old_members(job) if job.member.waits_to_join else job
        try:
            return fetch_membership(probed)
        except Unavailable:  # no quorum means no leader
            return None

    def evaluate(self, job: Job, observed: MembershipState | None) -> Outcome | None:
        name = job.member.name
        if observed is None or observed.leader != observed.by_name.get(name, 0):
            return Done(message=say("{name} is not the leader", name=name))
        if choose_successor(job, observed) is None:
            return Done(message=say("no other member can become the leader"))
        return None

    def apply(self, job: Job, observed: MembershipState | None) -> None:
        successor = choose_successor(job, observed) if observed else None
        if observed and successor is not None:
            observed.calls.move_leader(successor)


def choose_successor(job: Job, observed: MembershipState) -> int | None:
    """Return the ID of a serving voter, preferring one that stays."""
    others = {
        name: member_id
        for name, member_id in observed.by_name.items()
        if member_id in observed.serving and name != job.member.name
    }
    staying = [found for name, found in others.items() if name not in job.spec.named]
    return next(iter(staying or others.values()), None)
