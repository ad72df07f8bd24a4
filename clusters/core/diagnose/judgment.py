"""Apply the panel's health summary and check-up to an observation."""

from collections.abc import Iterator

from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import BEHIND_PROXY, NO_ANSWER, ItemCode
from clusters.core.checkup.rules import RULES, run_checkup
from clusters.core.cluster_finding import Finding
from clusters.core.diagnose.consistency import CONSISTENCY, judge_consistency
from clusters.core.diagnose.health import SPLIT_BRAIN, find_unlisted, judge_health
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.report import NotChecked, Report
from clusters.core.etcd.ids import as_hex
from clusters.core.external.summary import summarize_external
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.text import say

_ABOUT_THE_PANEL = {ItemCode.BACKUP_PROBLEM, ItemCode.NO_OFFSITE_BACKUP}
_NEEDS_HISTORY = NotChecked(
    "trends",
    say("Disk and peer latency, elections, growth and backups"),
    say("They show only over time."),
)


def judge_cluster(seen: Observation, facts: ClusterFacts) -> Report:
    """Return the report, whose commands still lack their connection flags."""
    summary = summarize_external(seen.health, ())
    findings = list(judge_health(seen, summary))
    if not facts.version and summary.state != ClusterState.NO_QUORUM:
        return Report(
            summary=say("Nothing could be read, so the cluster's state is unknown."),
            is_read=False,
            findings=(*findings, *facts.certificates),
        )
    checkup, compared = run_checkup(facts), list(judge_consistency(seen))
    findings += (one for one in compared if isinstance(one, Finding))
    if find_unlisted(seen):  # the repair restores the size
        checkup.items.pop(ItemCode.EVEN_SIZE, None)
    findings += (f for code, f in checkup.items.items() if code not in _ABOUT_THE_PANEL)
    unchecked = (
        NotChecked(code.value, RULES[code].topic, reason)
        for code, reason in checkup.unchecked.items()
        if code not in _ABOUT_THE_PANEL
    )
    partial = (gap for gap in _partial_checks(seen) if gap.code in checkup.passed)
    gaps = (*_unseen_members(seen), *unchecked, *seen.not_checked, *partial)
    gaps += (_NEEDS_HISTORY, *(one for one in compared if isinstance(one, NotChecked)))
    skipped = _ABOUT_THE_PANEL | {gap.code for gap in gaps}
    if ItemCode.QUOTA in checkup.items:  # a few large revisions can fill it too
        skipped |= {ItemCode.NO_COMPACTION, ItemCode.FRAGMENTATION}
    passed = [RULES[code].topic for code in checkup.passed if code not in skipped]
    if len(seen.health.voters) > 1 and not compared:
        passed.append(CONSISTENCY)
    what = summary.what
    is_damaged = any(f.code in {IssueCode.DIFFERS, IssueCode.CORRUPT} for f in findings)
    if seen.serving and (is_damaged or seen.health.foreign or not seen.survey.members):
        what = say("The cluster has a quorum.")
    if any(finding.code == SPLIT_BRAIN for finding in findings):
        what = say("This is only one of the clusters at these endpoints.")
    return Report(
        summary=what,
        cluster_id=as_hex(seen.survey.cluster_id),
        members=tuple(seen.health.members),
        findings=tuple(sorted(findings, key=lambda one: -one.severity.rank)),
        not_checked=gaps,
        passed=tuple(passed),
    )


def _partial_checks(seen: Observation) -> Iterator[NotChecked]:
    """Yield the rules that need a fact of each member, and lack that of some."""
    sized = {key for key, report in seen.survey.reports.items() if report.db_size}
    covered = {
        ItemCode.FRAGMENTATION: sized,
        ItemCode.QUOTA: seen.own_quotas,
        ItemCode.MANY_WATCHERS: seen.peers,
        ItemCode.SLOW_WATCHERS: seen.peers,
        ItemCode.SERVER_CERTIFICATE: seen.survey.reports,
    }
    for code, ids in covered.items():
        if seen.survey.is_proxied:
            yield NotChecked(code.value, RULES[code].topic, BEHIND_PROXY)
        elif names := [m.name for m in seen.health.members if m.id not in ids]:
            reason = say("This could not be read from {names}.", names=", ".join(names))
            yield NotChecked(code.value, RULES[code].topic, reason)


def _unseen_members(seen: Observation) -> Iterator[NotChecked]:
    topic = say("Members")
    if seen.survey.is_proxied:
        yield NotChecked("members", topic, BEHIND_PROXY)
    elif not seen.survey.members:
        yield NotChecked("members", topic, NO_ANSWER)
    elif names := [m.name for m in seen.health.members if m.is_unchecked]:
        reason = say(
            "No endpoint leads to {names}. Give an endpoint for each member, or use "
            "--cluster if their advertised URLs can be reached from here.",
            names=", ".join(names),
        )
        yield NotChecked("members", topic, reason)
