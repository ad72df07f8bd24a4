"""Check the health of an external cluster, and store the observation. It only reads."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from typing import Any

from django.utils import timezone

from clusters.core.cluster_finding import build_warning
from clusters.core.etcd.ids import as_hex
from clusters.core.external.client_command import external_etcdctl
from clusters.core.external.expected_size import ExpectedSize, find_size_issues
from clusters.core.external.incidents import repair_command, track_given_up
from clusters.core.external.member_health import check_members
from clusters.core.external.member_urls import find_own_urls
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.summary import (
    LOST_CREDENTIALS,
    ExternalCheckResult,
    build_external_brief,
    summarize_external,
)
from clusters.core.health.alarms import corrupt_members, find_alarm_issues
from clusters.core.health.authentication import find_auth_issues
from clusters.core.health.detection import find_data_reset_issues, most_severe_first
from clusters.core.health.divergence import Divergence, find_divergence_issues
from clusters.core.health.facts import MemberHealthFacts
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.partitions import link_facts
from clusters.core.health.revisions import UnequalRevisions
from clusters.core.health.space import get_space_usage
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.engine import wiring
from clusters.engine.external.membership import store_expected_size, store_survey
from clusters.engine.external.survey import survey_cluster
from clusters.engine.health import external_metrics, results
from clusters.engine.health.compaction import is_compacted
from clusters.engine.health.divergence import (
    find_external_divergence,
    name_positions,
    track_revisions,
)
from clusters.engine.health.results import CheckResult, CheckStart
from clusters.engine.health.threads import network_call
from clusters.etcd.channels import ChannelPool
from clusters.etcd.connection import EtcdConnection
from clusters.models import Cluster, Observation
from clusters.models.secrets.credentials import LoginLostError


def observe_external(
    cluster: Cluster, start: CheckStart, channels: ChannelPool | None = None
) -> None:
    """Survey the endpoints; store the members and the health of the cluster."""
    try:
        settings = cluster.external.to_settings()
    except LoginLostError:
        results.store([_without_credentials(cluster, start)], wait=True)
        return
    known_id, known = int(cluster.etcd_id or "0", 16), cluster.external.members
    etcd = EtcdConnection(wiring.external_access(settings))
    with network_call():
        survey = survey_cluster(
            settings,
            expected_id=known_id,
            known=known,
            channels=channels,
            is_periodic=True,
        )
        members = survey.members or known
        scraped = external_metrics.read_if_due(etcd, members, survey.reports, start)
    expected = cluster.external.expected  # of the members before this survey
    store_survey(cluster, survey)
    reports = {
        key: replace(report, quota=report.quota or scraped.quotas.get(key, 0))
        for key, report in survey.reports.items()
    }
    found = ExternalCheckResult(
        known_id=known_id or survey.cluster_id,
        via=settings.via,
        answers=survey.answers,
        members=check_members(survey, members, reports, scraped.connected),
        reports=reports,
        name=cluster.name,
        intended_learners=expected.learners,
    )
    expected = expected.advance(found, start.time)
    store_expected_size(cluster, expected)
    result = _evaluate(cluster, start, settings, found, expected)
    result.observation.cluster_facts["metrics_at"] = scraped.time
    result.observation.cluster_facts.update(
        link_facts(scraped.broken_links, start.previous)
    )
    results.store([result], wait=True)


def _without_credentials(cluster: Cluster, start: CheckStart) -> CheckResult:
    kept = UnequalRevisions.from_facts(start.previous).as_facts()
    observation = Observation(
        cluster_id=cluster.pk,
        status=LOST_CREDENTIALS.state.value,
        facts=LOST_CREDENTIALS.as_json() | kept | {"serving": None, "revision": None},
    )
    return CheckResult(
        cluster=cluster,
        start=start,
        observation=observation,
        members=(),
        reached=RevisionWatermark.from_facts(start.previous),
        space=None,
    )


def _evaluate(
    cluster: Cluster,
    start: CheckStart,
    settings: ConnectionSettings,
    found: ExternalCheckResult,
    expected: ExpectedSize,
) -> CheckResult:
    spec, now = cluster.to_spec(), timezone.now().isoformat()
    serving = [report for report in found.reports.values() if report.serves]
    revision = max((report.revision for report in serving), default=0)
    before = RevisionWatermark.from_facts(start.previous)
    reached = before.advance(revision, now, serving)
    names = {member.id: member.name for member in found.members}
    divergence = find_external_divergence(cluster, names)
    unequal = track_revisions(cluster, start, found.reports)
    divergence = divergence._replace(positions=name_positions(unequal, names))
    differences = _divergence_issues(settings, found, divergence)
    issues = most_severe_first(
        [
            *_find_issues(spec, settings, found, reached),
            *differences,
            *find_size_issues(found, expected),
        ]
    )
    summary = summarize_external(found, issues)
    space = get_space_usage(spec, {k: r for k, r in found.reports.items() if r.version})
    facts = summary.as_json() | {
        "brief": build_external_brief(summary, found, issues).as_json(),
        "serving": found.serving,
        "unchecked": sum(member.is_unchecked for member in found.voters),
        "voters": sorted(m.id for m in found.started_voters if found.shows_membership),
        "expected_size": 0 if found.is_proxied else expected.size,
        "left_out": [answer.url for answer in found.left_out],
        "db_size": max((report.db_size for report in serving), default=0) or None,
        "space": asdict(space) if space else None,
        "is_compacted": is_compacted(cluster, space, revision),
        "is_quota_known": any(report.quota for report in serving),
        "revision": revision or None,
        "found_id": as_hex(found.found_id) if found.found_id else "",
        "authentication": max((r.wants_login for r in serving), default=None),
        "host_warnings": [
            _as_warning(i) for i in issues if i.code == IssueCode.AUTH_ON
        ],
        "corrupt": corrupt_members(spec, found.reports),
        "members": _member_facts(found, start, now),
        "odd": list(divergence.members),
        **unequal.as_facts(),
    }
    facts["given_up"] = track_given_up(
        summary.state, facts, start.previous, has_sides=bool(found.sides)
    )
    return CheckResult(
        cluster=cluster,
        start=start,
        observation=Observation(
            cluster_id=cluster.pk, status=summary.state.value, facts=facts
        ),
        members=(),
        reached=reached,
        revision=revision,
        space=None if found.is_proxied else space,  # each sample is of another member
    )


def _find_issues(
    spec: ClusterSpec,
    settings: ConnectionSettings,
    found: ExternalCheckResult,
    reached: RevisionWatermark,
) -> Iterator[HealthIssue]:
    serving = {key: report for key, report in found.reports.items() if report.serves}
    yield from find_alarm_issues(spec, serving, _etcdctl(settings, found))
    yield from find_data_reset_issues(reached)
    own = (a for a in found.answers if a.report.serves and a not in found.foreign)
    if problem := next((a.problem for a in own if a.problem), None):
        code = IssueCode.AUTH_ON
        where = say(
            "Change the credentials with etcdpanel cluster set-connection {name}.",
            name=spec.name,
        )
        do = say("{first} {second}", first=problem.advice, second=where)
        yield HealthIssue(code=code, what=problem.text, do=do, is_threat=False)
    else:
        has_login = bool(settings.user)
        yield from find_auth_issues(
            serving, has_login=has_login, is_undecryptable=False
        )


def _divergence_issues(
    settings: ConnectionSettings, found: ExternalCheckResult, divergence: Divergence
) -> Iterator[HealthIssue]:
    if not divergence.is_found:
        return
    urls = find_own_urls(found.voters)
    etcdctl = {name: _etcdctl_at(settings, [url]) for name, url in urls.items()}
    repair = say(
        "Then rebuild each wrong member. For the steps, add --member to “{command}”.",
        command=repair_command(found.name),
    )
    yield from find_divergence_issues(
        divergence, etcdctl, repair, wants_login=bool(settings.user)
    )


def _etcdctl(settings: ConnectionSettings, found: ExternalCheckResult) -> str:
    """Return etcdctl for the endpoints of the serving members, the leader's last."""
    serving = [member for member in found.members if member.serves and member.url]
    serving.sort(key=lambda member: bool(member.as_facts().get("is_leader")))
    urls = list(dict.fromkeys(member.url for member in serving))
    return _etcdctl_at(settings, urls or settings.endpoints)


def _etcdctl_at(settings: ConnectionSettings, urls: Sequence[str]) -> str:
    return external_etcdctl(
        urls,
        has_ca=bool(settings.ca),
        has_certificate=bool(settings.certificate),
        user=settings.user,
    )


def _as_warning(issue: HealthIssue) -> dict[str, Any]:
    """Show missing access in lists too: it stops the snapshots of a healthy cluster."""
    warning = build_warning(
        code=issue.code.value,
        label=say("no access"),
        what=say("{why} Snapshots fail until this is corrected.", why=issue.what),
        do=issue.do,
    )
    return warning.as_json()


def _member_facts(
    found: ExternalCheckResult, start: CheckStart, now: str
) -> dict[str, MemberHealthFacts]:
    """Return the facts by member ID; `since` is when each condition began."""
    stored = {}
    for member in found.members:
        facts = member.as_facts()
        before = start.previous.get("members", {}).get(member.id, {})
        is_same = all(before.get(key) == facts[key] for key in ("status", "serves"))
        stored[member.id] = facts | {"since": before["since"] if is_same else now}
    return stored
