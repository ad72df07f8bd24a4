"""Run the panel's collectors once. They only read."""

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from dataclasses import replace

from clusters.core.advice.endpoints import find_blocked
from clusters.core.advice.evidence import Evidence
from clusters.core.advice.load import MANY_LEASES, LoadFacts
from clusters.core.checkup.results import BEHIND_PROXY, NO_ANSWER
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.report import NotChecked
from clusters.core.errors import BackendError, SpecError
from clusters.core.etcd.access import MemberAccess
from clusters.core.external.member_health import judge_connections
from clusters.core.external.metrics_urls import assign_metrics_urls, read_metrics_items
from clusters.core.external.settings import ConnectionSettings
from clusters.core.health.partitions import parse_active_peers
from clusters.core.keyspace.errors import PERMISSION_DENIED
from clusters.core.metrics.series import Series
from clusters.core.metrics.totals import cluster_value
from clusters.core.text import Text, say
from clusters.engine.checkup.endpoints import read_evidence
from clusters.engine.diagnose.comparison import with_quick_comparison
from clusters.engine.diagnose.endpoints import PATIENT_SECONDS, survey_endpoints
from clusters.engine.diagnose.leases import with_leases
from clusters.engine.diagnose.sampling import Sampler, find_leaderless
from clusters.engine.endpoint_access import endpoint_access
from clusters.engine.health.external_metrics import parse_quota
from clusters.etcd.external.gateway import read_gateway
from clusters.etcd.external.metrics_check import describe_failure
from clusters.etcd.keyspace.session import open_session

_METRICS = say("Metrics")


def observe_cluster(
    given: ConnectionSettings,
    seconds: float,
    *,
    with_advertised: bool,
    metrics_urls: Sequence[str],
) -> Observation:
    """Read what the endpoints allow. `seconds` is the timeout of a probe."""
    items = read_metrics_items(metrics_urls)
    with suppress(SpecError) if with_advertised else nullcontext():
        given = replace(given, metrics_urls=assign_metrics_urls(items, given.endpoints))
    settings, survey, slow = survey_endpoints(
        given, seconds, with_advertised=with_advertised
    )
    seconds = PATIENT_SECONDS if any(slow.seconds.values()) else seconds
    if with_advertised and survey.members:
        # URLs that are matched by position may fit only the given endpoints.
        with suppress(SpecError) if given.metrics_urls else nullcontext():
            urls = assign_metrics_urls(items, settings.endpoints)
            settings = replace(settings, metrics_urls=urls)
    seen = Observation(
        settings=settings,
        survey=survey,
        now=time.time(),
        advertised=settings.endpoints[len(given.endpoints) :],
        slow_answers=slow,
    )
    sampler = Sampler(seen, seconds)
    seen = _with_leases(_with_evidence(seen, seconds), seconds)
    seen = _without_blocked_urls(_with_metrics(sampler.finish(seen), sampler))
    if reason := seen.describe_unused_password():
        seen = _with_gap(seen, "password", say("Password"), reason)
    return with_quick_comparison(seen)


def list_serving(seen: Observation) -> list[MemberAccess]:
    """Return the access to each member that serves the user, the leader's last."""
    usable = [a for a in seen.survey.answers if a.report.serves and not a.problem]
    usable.sort(key=lambda a: a.report.leader_id == a.report.member_id)
    return [endpoint_access(seen.settings, None, answer.url) for answer in usable]


def _with_evidence(seen: Observation, seconds: float) -> Observation:
    settings, survey = seen.settings, seen.survey
    own = (a for a in survey.answers if a.report.cluster_id in {0, survey.cluster_id})
    accesses = {a.url: endpoint_access(settings, None, a.url) for a in own}
    dialed = replace(settings, endpoints=tuple(accesses))
    with ThreadPoolExecutor() as threads:
        gateways = {
            m.name: threads.submit(
                read_gateway, accesses[m.url], m.report.version, seconds
            )
            for m in seen.health.members
            if m.report and m.serves and not survey.is_proxied
        }
        evidence = read_evidence(dialed, accesses, survey, Evidence(), seen.now)
    return replace(
        seen,
        evidence=evidence,
        load=LoadFacts(is_kubernetes=bool(evidence.has_kubernetes)),
        leaderless=find_leaderless(seen, seconds),
        gateways={name: one for name in gateways if (one := gateways[name].result())},
    )


def _without_blocked_urls(seen: Observation) -> Observation:
    """Treat a running member whose client URL cannot be reached as not dialed."""
    survey, connected = seen.survey, judge_connections(seen.survey.members, seen.peers)
    blocked = find_blocked(
        seen.health, connected, seen.heard_by_leader, seen.advertised
    )
    rest = tuple(answer for answer in survey.answers if answer not in blocked)
    return replace(seen, survey=replace(survey, answers=rest), blocked=tuple(blocked))


def _with_metrics(seen: Observation, sampler: Sampler) -> Observation:
    if seen.survey.is_proxied:
        return _with_gap(seen, "metrics", _METRICS, BEHIND_PROXY)
    read, reports = sampler.last, dict(seen.survey.reports)
    peers, own_quotas = {}, set()
    for member in (member for member in seen.health.members if member.report):
        text = read[member.id].text if member.id in read else ""
        if quota := reports[member.id].quota or parse_quota(text):
            own_quotas.add(member.id)
        quota = quota or seen.evidence.quota or 0
        reports[member.id] = replace(reports[member.id], quota=quota)
        if (active := parse_active_peers(text)) is not None:
            peers[member.id] = active
        elif not text:
            topic = say("Metrics of {name}", name=member.name)
            failure = describe_failure(sampler.pages[member.id], reports[member.id])
            reason = failure.text if failure else NO_ANSWER
            seen = _with_gap(seen, "metrics", topic, reason)

    def count(series: Series) -> int | None:
        value = cluster_value(series, (r.gauges.get(series) for r, *_ in read.values()))
        return None if value is None else int(value)

    if not read:
        seen = _with_gap(seen, "metrics", _METRICS, NO_ANSWER)
    watchers, slow = count(Series.WATCHERS), count(Series.SLOW_WATCHERS)
    return replace(
        seen,
        survey=replace(seen.survey, reports=reports),
        peers=peers,
        own_quotas=frozenset(own_quotas),
        load=replace(seen.load, watchers=watchers, slow_watchers=slow),
    )


def _with_leases(seen: Observation, seconds: float) -> Observation:
    reason = NO_ANSWER
    if serving := list_serving(seen):
        try:
            with open_session([serving.pop], seen.survey.cluster_id, None) as session:
                return replace(seen, load=with_leases(seen.load, session, seconds))
        except BackendError as error:
            reason = error.text
            if error.code == PERMISSION_DENIED:
                reason = say("This needs a user with the root role.")
    return _with_gap(seen, MANY_LEASES, say("Leases"), reason)


def _with_gap(seen: Observation, code: str, topic: Text, reason: Text) -> Observation:
    gap = NotChecked(code, topic, reason)
    return replace(seen, not_checked=(*seen.not_checked, gap))
