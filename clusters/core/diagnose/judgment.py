"""Apply the panel's health summary and check-up to an observation."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from clusters.core.advice.endpoints import (
    judge_blocked_urls,
    judge_gateways,
    judge_local_urls,
    judge_peer_urls,
    judge_slow_answers,
)
from clusters.core.advice.members import (
    SEE_STEPS,
    SPLIT_BRAIN,
    find_unlisted,
    judge_members,
)
from clusters.core.advice.performance import (
    ELECTIONS,
    SLOW_DISK,
    SLOW_LINK,
    judge_performance,
)
from clusters.core.advice.requests import judge_requests
from clusters.core.checkup.facts import ClusterFacts
from clusters.core.checkup.results import BEHIND_PROXY, NO_ANSWER, ItemCode
from clusters.core.checkup.rules import RULES, run_checkup
from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.diagnose.consistency import CONSISTENCY, judge_consistency
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.report import NotChecked, Report
from clusters.core.etcd.ids import as_hex
from clusters.core.external.endpoint_errors import OTHER_CLUSTER
from clusters.core.external.summary import summarize_external
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.metrics.series import Series
from clusters.core.text import Text, say

_ABOUT_THE_PANEL = {ItemCode.BACKUP_PROBLEM, ItemCode.NO_OFFSITE_BACKUP}
_ABOUT_THE_RELEASE = {ItemCode.RELEASE_DATA_LOSS, ItemCode.RELEASE_UNSUPPORTED}
_NEEDS_HISTORY = NotChecked(
    "trends",
    say("Growth and backups"),
    say("They show only over time."),
)
_CLIENTS = NotChecked(
    "clients",
    say("The clients' settings"),
    say(
        "One that gets 404 under /v2 needs the v2 API, which is off by default since "
        "etcd 3.4. In Patroni, write etcd3 instead of etcd."
    ),
)


def judge_cluster(seen: Observation, facts: ClusterFacts) -> Report:
    """Return the report, whose commands still lack their connection flags."""
    summary = summarize_external(seen.health, ())
    findings = list(judge_members(seen.health_facts, summary))
    samples = seen.performance.samples
    slow = [*judge_performance(seen.performance), *judge_requests(samples)]
    if not facts.version and summary.state != ClusterState.NO_QUORUM:
        unread = say("Nothing could be read, so the cluster's state is unknown.")
        return Report(
            summary=say("Only the members' metrics could be read.") if slow else unread,
            is_read=any(one.severity != Severity.INFO for one in slow),
            findings=_worst_first((*slow, *findings, *facts.certificates)),
        )
    checkup, compared = run_checkup(facts), list(judge_consistency(seen))
    findings += (one for one in compared if isinstance(one, Finding))
    findings += slow
    findings += judge_slow_answers(seen.slow_answers)
    findings += judge_blocked_urls(seen.blocked, seen.advertised)
    findings += judge_local_urls(seen.survey.members)
    findings += judge_peer_urls(seen.survey.members)
    findings += judge_gateways(seen.gateways)
    measured = list(_check_measurements(seen, {one.code for one in findings}))
    findings += _adapt_items(checkup.items, seen)
    unchecked = (
        NotChecked(code.value, RULES[code].topic, reason)
        for code, reason in checkup.unchecked.items()
        if code not in _ABOUT_THE_PANEL
    )
    partial = (gap for gap in _partial_checks(seen) if gap.code in checkup.passed)
    gaps = (*_unseen_members(seen), *unchecked, *seen.not_checked, *partial)
    gaps += tuple(one for one in measured if isinstance(one, NotChecked))
    gaps += () if seen.evidence.has_kubernetes else (_CLIENTS,)
    gaps += (_NEEDS_HISTORY, *(one for one in compared if isinstance(one, NotChecked)))
    skipped = _ABOUT_THE_PANEL | {gap.code for gap in gaps}
    if ItemCode.QUOTA in checkup.items:  # a few large revisions can fill it too
        skipped |= {ItemCode.NO_COMPACTION, ItemCode.FRAGMENTATION}
    passed = [RULES[code].topic for code in checkup.passed if code not in skipped]
    passed += (one for one in measured if isinstance(one, Text))
    if len(seen.health.voters) > 1 and not compared:
        passed.append(CONSISTENCY)
    what = summary.what
    is_critical = any(one.severity == Severity.CRITICAL for one in findings)
    if seen.serving and (is_critical or seen.health.foreign or not seen.survey.members):
        what = say("The cluster has a quorum.")
    if any(one.code in {SPLIT_BRAIN, OTHER_CLUSTER} for one in findings):
        what = say("This is only one of the clusters at these endpoints.")
    if seen.health.sides:  # the checks assume one cluster
        what, passed = say("The cluster has split. Each side has a quorum."), []
    return Report(
        summary=what,
        cluster_id=as_hex(seen.survey.cluster_id),
        members=tuple(seen.health.members),
        findings=_worst_first(findings),
        not_checked=gaps,
        passed=tuple(passed),
    )


def _worst_first(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    return tuple(sorted(findings, key=lambda one: -one.severity.rank))


def _adapt_items(
    items: Mapping[ItemCode, Finding], seen: Observation
) -> Iterator[Finding]:
    """A healthy cluster exits with 0, also if its release should be upgraded."""
    for code, one in items.items():
        if code in _ABOUT_THE_RELEASE and one.severity == Severity.WARNING:
            yield replace(one, severity=Severity.INFO)
        elif code == ItemCode.NO_AUTHENTICATION and one.severity == Severity.INFO:
            continue  # plain loopback is etcd's default, and explains no symptom
        elif code != ItemCode.EVEN_SIZE:
            yield from () if code in _ABOUT_THE_PANEL else (one,)
        elif any(member.is_learner for member in seen.health.members):
            promote = Remedy(text=say("Promote the learner, which adds a voter."))
            yield replace(one, remedies=(promote, SEE_STEPS))
        elif not find_unlisted(seen.health_facts):  # the repair restores the size
            yield one


def _check_measurements(
    seen: Observation, found: Collection[str]
) -> Iterator[NotChecked | Text]:
    """Yield the topics of the metrics that have passed, and those with gaps."""
    samples, members = seen.performance.samples, seen.health.members
    synced = (one for one in samples if Series.FSYNC in one.last.disk)
    timed = (one for one in samples if Series.LEADER_CHANGES in one.last.counters)
    topics: dict[str, tuple[Text, set[str]]] = {
        SLOW_DISK: (
            say("Disk latency"),
            {one.name for one in synced if one.last.disk[Series.FSYNC].counts[-1]},
        )
    }
    if len(members) > 1:
        probed = {one.name for one in samples if one.last.round_trips}
        connected = {member.name for member in members if member.id in seen.peers}
        topics |= {
            SLOW_LINK: (say("Peer latency"), probed),
            ELECTIONS: (
                say("Elections"),
                {s.name for s in timed if s.uptime is not None},
            ),
            IssueCode.PARTITION: (say("Peer connections"), connected),
        }
    for code, (topic, covered) in topics.items():
        names = ", ".join(one.name for one in members if one.name not in covered)
        if seen.survey.is_proxied:
            yield NotChecked(str(code), topic, BEHIND_PROXY)
        elif names or not members:
            reason = say("This could not be read from {names}.", names=names)
            yield NotChecked(str(code), topic, reason if names else NO_ANSWER)
        elif code not in found:
            yield topic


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
        if seen.blocked:
            reason = say("{names} cannot be reached from here.", names=", ".join(names))
        yield NotChecked("members", topic, reason)
