"""The step that asks etcd whether a member still belongs to the cluster."""

from typing import NamedTuple

from clusters.core.members import outdated
from clusters.core.members.adoption import find_unlisted
from clusters.core.observed import ListedMember
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.text import say
from clusters.engine.health.cluster_id import exclude_foreign_reports
from clusters.engine.job import Job
from clusters.engine.probes import PROBE_TIMEOUT, probe_members
from clusters.engine.steps.base import StepHandler

# A member that has just started shows an old list until it has replayed its WAL.
REPLAY_SECONDS = 3.0
# The others may be unable to form a quorum without this member.
QUORUM_SECONDS = 20.0
_POLL_SECONDS = 0.25


class MemberLists(NamedTuple):
    """The list of a quorum if one serves, or else each member's own."""

    lists: list[tuple[ListedMember, ...]]
    has_quorum: bool


class CheckListed(StepHandler):
    """Wait for the members that exist, and fail if their quorum does not list this one.

    Without a quorum, a member that its peers list is needed to form one. One that they
    do not list waits for that, but not forever: their lists may be old.
    """

    def observe(self, job: Job) -> MemberLists:
        spec = job.spec
        reports = exclude_foreign_reports(spec, probe_members(spec, job.backends))
        if agreed := [r.members for r in reports.values() if r.serves and r.members]:
            return MemberLists(agreed, has_quorum=True)
        # The client port answers only once the member has been part of a quorum.
        own = (
            report.members or job.etcd.list_local_members(name, PROBE_TIMEOUT)
            for name, report in reports.items()
            if name != job.member.name and not report.port_holder
        )
        return MemberLists(list(filter(None, own)), has_quorum=False)

    def evaluate(self, job: Job, observed: MemberLists) -> Outcome | None:
        member, lists = job.member, observed.lists
        is_unlisted = any(member in find_unlisted(job.spec, one) for one in lists)
        if is_unlisted and observed.has_quorum:
            text = say("{name} is no longer a member.", name=member.name)
            return Failed(
                code=outdated.CODE,
                why=outdated.CAUSE,
                advice=outdated.ADVICE,
                evidence=(text,),
            )
        is_settled = observed.has_quorum or job.waited >= REPLAY_SECONDS
        if lists and is_settled and not is_unlisted:
            return Done(message=say("etcd lists {name}", name=member.name))
        if job.waited >= QUORUM_SECONDS:
            return Done(message=say("the other members form no quorum without it"))
        why = say("waiting for the member list of the other members")
        return NotYet(why=why, retry_in=_POLL_SECONDS)
