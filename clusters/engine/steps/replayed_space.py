"""Reclaim the space that a new member used up by replaying the Raft log.

Defragmentation is not in the log. Before etcd 3.6, a member that joins soon after a
space shortage grows to the old size, and can raise NOSPACE for the whole cluster.
"""

import time
from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.etcd.defragmentation import describe_risk
from clusters.core.health.space import NEARLY_FULL, get_quota
from clusters.core.health.write_blockers import NOSPACE, Alarm, obsolete_alarms
from clusters.core.observed import MemberReport
from clusters.core.outcome import Done, Outcome
from clusters.core.plan import StepKind
from clusters.core.text import Text, say
from clusters.engine.job import Job
from clusters.engine.probes import probe_members
from clusters.engine.steps.health import AwaitMember, ProbeResults
from clusters.engine.steps.space import (
    PROBE_SECONDS,
    SETTLE_SECONDS,
    Defragment,
    describe_disk_shortage,
)
from clusters.models import StepRecord

_TRIED, _DEFRAGMENTED, _DISARMED = "tried", "defragmented", "disarmed"
# The member may still be applying the compaction during the first attempts.
_PAUSES = (0.0, SETTLE_SECONDS, SETTLE_SECONDS)
# Members with the same history differ by less than this factor.
_SIMILAR_SIZE = 1.1


class AwaitMemberWithSpace(AwaitMember):
    """Also defragment a member that has just been promoted; a learner refuses that."""

    def evaluate(self, job: Job, observed: ProbeResults) -> Outcome | None:
        outcome = super().evaluate(job, observed)
        if not isinstance(outcome, Done):
            return outcome
        if _TRIED in job.scratch:
            return Done(message=_describe_work(job, outcome.message))
        report = observed.reports[job.member.name]
        is_blocked = NOSPACE in report.alarms
        if not ((is_blocked or _is_nearly_full(job, report)) and _was_promoted(job)):
            return outcome
        risk = describe_risk([report.version], len(job.spec.members))
        if is_blocked or not risk:  # only defragmentation ends the outage
            return None
        text = say(
            "{result}; it is nearly full, but was not defragmented. {risk}",
            result=outcome.message,
            risk=risk,
        )
        return Done(message=text)

    def apply(self, job: Job, observed: ProbeResults) -> None:
        if observed.ended:
            super().apply(job, observed)
            return
        # The member has joined either way, and the health check reports a shortage.
        with suppress(BackendError):
            _defragment(job)
            _disarm(job, observed.reports[job.member.name].member_id)
        job.scratch[_TRIED] = "yes"


def _describe_work(job: Job, text: Text) -> Text:
    if _DEFRAGMENTED in job.scratch:
        text = say("{result}; it was defragmented", result=text)
    if _DISARMED in job.scratch:
        text = say("{result}; its NOSPACE alarm was disarmed", result=text)
    return text


def _was_promoted(job: Job) -> bool:
    steps = StepRecord.objects.filter(operation__pk=job.operation)
    return steps.filter(kind=StepKind.PROMOTE_MEMBER, target=job.member.name).exists()


def _is_nearly_full(job: Job, report: MemberReport) -> bool:
    return report.db_size >= NEARLY_FULL * get_quota(job.spec, report)


def _defragment(job: Job) -> None:
    for pause in _PAUSES:
        reports = probe_members(job.spec, job.backends, PROBE_SECONDS)
        own = reports[job.member.name]
        least = min((r.db_size for r in reports.values() if r.serves), default=0)
        if not _is_nearly_full(job, own) or own.db_size <= _SIMILAR_SIZE * least:
            return
        time.sleep(pause)
        if not describe_disk_shortage(job, Defragment().observe(job)):
            job.guard()
            job.etcd.maintenance(job.member.name).defragment()
            job.scratch[_DEFRAGMENTED] = "yes"


def _disarm(job: Job, member_id: int) -> None:
    probed = probe_members(job.spec, job.backends, PROBE_SECONDS)
    reports = {name: report for name, report in probed.items() if report.reachable}
    calls, own = job.etcd.maintenance(job.member.name), Alarm(NOSPACE, member_id)
    if own in obsolete_alarms(job.spec, reports, calls.alarms(), hashes_match=False):
        job.guard()
        calls.disarm(own)
        job.scratch[_DISARMED] = "yes"
