"""Examine an external cluster before its connection settings are saved."""

from collections.abc import Mapping

from clusters.core.etcd.access import MemberAccess
from clusters.core.external import examination_rules as rules
from clusters.core.external.examination import Examination
from clusters.core.external.metrics_findings import with_metrics_findings
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.engine import wiring
from clusters.etcd.external.metrics_check import check_metrics
from clusters.etcd.external.survey import probe_endpoints
from clusters.etcd.external.v2_keys import read_v2_usage

_SECONDS = 5.0


def examine_cluster(settings: ConnectionSettings, expected_id: int = 0) -> Examination:
    """Return what the endpoints lead to, or raise a BackendError with the cause.

    With `expected_id`, they must lead to that cluster.
    """
    from clusters.etcd.external import examination as calls

    access_at = wiring.external_access(settings)
    accesses = {url: access_at(url) for url in settings.endpoints}
    answers = calls.probe_without_password(accesses, _SECONDS, expected_id)
    rules.check_answers(answers, before_login=bool(settings.user))
    if settings.user:
        answers = _probe_with_password(accesses, answers, expected_id)
    answers = calls.find_routes(accesses, answers, _SECONDS)
    rules.check_answers(answers)
    survey = build_survey(answers, expected_id)
    chosen = rules.choose_answer(survey)
    admission = calls.check_admission(accesses[chosen.url], chosen.report, _SECONDS)
    v2 = read_v2_usage(accesses, survey, _SECONDS)
    found = rules.build_examination(settings, survey, admission, v2)
    problems = check_metrics(accesses, answers, _SECONDS)
    return with_metrics_findings(found, settings.metrics_urls, problems)


def _probe_with_password(
    accesses: Mapping[str, MemberAccess],
    anonymous: tuple[EndpointAnswer, ...],
    expected_id: int,
) -> tuple[EndpointAnswer, ...]:
    cluster_id = expected_id or build_survey(anonymous).cluster_id
    reachable = {a.url: accesses[a.url] for a in anonymous if a.report.reachable}
    again = {a.url: a for a in probe_endpoints(reachable, _SECONDS, cluster_id)}
    answers = tuple(again.get(answer.url, answer) for answer in anonymous)
    rules.check_one_cluster((*anonymous, *answers))
    return answers
