"""Run the panel's collectors once. They only read."""

import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from dataclasses import replace

from clusters.core.advice.evidence import Evidence
from clusters.core.advice.load import MANY_LEASES, LoadFacts
from clusters.core.checkup.results import BEHIND_PROXY, NO_ANSWER
from clusters.core.diagnose.observation import Observation
from clusters.core.diagnose.report import NotChecked
from clusters.core.errors import BackendError, SpecError
from clusters.core.etcd.access import MemberAccess
from clusters.core.external.metrics_urls import assign_metrics_urls, read_metrics_items
from clusters.core.external.settings import ConnectionSettings
from clusters.core.health.partitions import find_unconnected_pairs, parse_active_peers
from clusters.core.keyspace.errors import PERMISSION_DENIED
from clusters.core.metrics.parsing import parse_page
from clusters.core.metrics.series import Series
from clusters.core.metrics.totals import cluster_value
from clusters.core.text import Text, say
from clusters.engine.checkup.endpoints import read_evidence
from clusters.engine.diagnose.endpoints import survey_endpoints
from clusters.engine.diagnose.leases import with_leases
from clusters.engine.endpoint_access import endpoint_access
from clusters.engine.health.external_metrics import parse_quota
from clusters.etcd.external.metrics_check import describe_failure, read_verified_metrics
from clusters.etcd.keyspace.session import open_session

# A member that has just started has no connections yet.
_RECONNECT_SECONDS = 1.0
_METRICS = say("Watchers and peer connections")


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
    settings, survey = survey_endpoints(given, seconds, with_advertised=with_advertised)
    if with_advertised and survey.members:
        # URLs that are matched by position may fit only the given endpoints.
        with suppress(SpecError) if given.metrics_urls else nullcontext():
            urls = assign_metrics_urls(items, settings.endpoints)
            settings = replace(settings, metrics_urls=urls)
    now = time.time()
    own = (a for a in survey.answers if a.report.cluster_id in {0, survey.cluster_id})
    accesses = {a.url: endpoint_access(settings, None, a.url) for a in own}
    evidence = read_evidence(
        replace(settings, endpoints=tuple(accesses)), accesses, survey, Evidence(), now
    )
    seen = Observation(
        settings=settings,
        survey=survey,
        now=now,
        advertised=settings.endpoints[len(given.endpoints) :],
        evidence=evidence,
        load=LoadFacts(is_kubernetes=bool(evidence.has_kubernetes)),
    )
    scraped = _with_metrics(seen, seconds)
    ids = {key: int(key, 16) for key in survey.reports}
    if find_unconnected_pairs(ids, scraped.peers):
        time.sleep(_RECONNECT_SECONDS)  # noqa: TID251 (no worker)
        scraped = _with_metrics(seen, seconds)
    return _with_leases(scraped, seconds)


def list_serving(seen: Observation) -> list[MemberAccess]:
    """Return the access to each member that serves the user, the leader's last."""
    usable = [a for a in seen.survey.answers if a.report.serves and not a.problem]
    usable.sort(key=lambda a: a.report.leader_id == a.report.member_id)
    return [endpoint_access(seen.settings, None, answer.url) for answer in usable]


def _with_metrics(seen: Observation, seconds: float) -> Observation:
    if seen.survey.is_proxied:
        return _with_gap(seen, "metrics", _METRICS, BEHIND_PROXY)
    members = [member for member in seen.health.members if member.report]
    accesses = [endpoint_access(seen.settings, None, m.url) for m in members]
    ids = [int(member.id, 16) for member in members]
    probed = [seen.survey.reports[member.id] for member in members]
    with ThreadPoolExecutor(max(len(ids), 1)) as threads:
        pages = list(
            threads.map(read_verified_metrics, accesses, [seconds] * len(ids), probed)
        )
    # Behind a load balancer, a page can come from any member.
    read = {r.member_id: (r, p.text) for p in pages if (r := parse_page(p.text))}
    reports, peers, own_quotas = dict(seen.survey.reports), {}, set()
    for member, member_id, page in zip(members, ids, pages, strict=True):
        text = read[member_id][1] if member_id in read else ""
        if quota := reports[member.id].quota or parse_quota(text):
            own_quotas.add(member.id)
        quota = quota or seen.evidence.quota or 0
        reports[member.id] = replace(reports[member.id], quota=quota)
        if (active := parse_active_peers(text)) is not None:
            peers[member.id] = active
        else:
            topic = say("Metrics of {name}", name=member.name)
            failure = describe_failure(page, reports[member.id])
            reason = failure.text if failure else NO_ANSWER
            seen = _with_gap(seen, "metrics", topic, reason)

    def count(series: Series) -> int | None:
        value = cluster_value(series, (r.gauges.get(series) for r, _ in read.values()))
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
