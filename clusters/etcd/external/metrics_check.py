"""Test where the members of an examined cluster serve their metrics."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.core.external.metrics_findings import MetricsFailure
from clusters.core.external.survey import EndpointAnswer, Route
from clusters.core.metrics.parsing import parse_page
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.series import Series
from clusters.core.observed import MemberReport
from clusters.core.text import say
from clusters.etcd.certificates import read_served_certificate
from clusters.etcd.external.diagnosis import connection_problem
from clusters.etcd.external.exchange import http_request, try_exchange
from clusters.etcd.metrics_page import MetricsPage, read_metrics

# The request may already have waited for its whole timeout.
_CAUSE_SECONDS = 1.0


def check_metrics(
    accesses: Mapping[str, MemberAccess],
    answers: Sequence[EndpointAnswer],
    seconds: float,
) -> dict[str, MetricsFailure]:
    """Return the problems of the endpoints at which exactly one member answered."""

    def check(answer: EndpointAnswer) -> MetricsFailure | None:
        if answer.problem or answer.route != Route.MEMBER:
            return None
        page = read_verified_metrics(accesses[answer.url], seconds, answer.report)
        return describe_failure(page, answer.report)

    with ThreadPoolExecutor(max_workers=len(answers)) as threads:
        found = zip(answers, threads.map(check, answers), strict=True)
        return {answer.url: problem for answer, problem in found if problem}


def describe_failure(page: MetricsPage, report: MemberReport) -> MetricsFailure | None:
    """Name the member to which a wrong URL leads, if the cluster lists it."""
    if page.problem is None:
        return None
    text = page.problem.text
    for member in report.members:
        if member.id == page.owner != 0 and member.name and member.name.isprintable():
            text = say(
                "The metrics URL belongs to the member {name}. Give each endpoint its "
                "own member's URL, as ENDPOINT=URL.",
                name=member.name,
            )
    return MetricsFailure(page.problem.code, text)


def read_verified_metrics(
    access: MemberAccess, seconds: float, report: MemberReport
) -> MetricsPage:
    """Read the page of the member that gave `report`, from a URL that may be new."""
    page = read_metrics(access, seconds, report.member_id)
    if access.metrics and page.problem == ScrapeProblem.URL_NO_RESPONSE:
        return MetricsPage(problem=_find_cause(access.metrics) or page.problem)
    # Single members with the default peer URL and token all have the same ID.
    is_ambiguous = access.metrics and len(report.members) == 1
    if is_ambiguous and _has_other_revision(page.text, access, report, seconds):
        return MetricsPage(problem=ScrapeProblem.URL_OTHER_MEMBER)
    return page


def _find_cause(url: Endpoint) -> ScrapeProblem | None:
    """Dial again, without credentials, to tell a closed port from a wrong scheme."""
    if problem := connection_problem(url, _CAUSE_SECONDS):
        return ScrapeProblem.URL_CLOSED if problem.code == "endpoint_refused" else None
    host, is_plain = url.dial_address.rpartition(":")[0], url.scheme == "http"
    if read_served_certificate(host, url.port, _CAUSE_SECONDS):
        return ScrapeProblem.URL_NEEDS_HTTPS if is_plain else None
    if is_plain:
        return None
    reply = try_exchange(url, http_request("/metrics"), _CAUSE_SECONDS)
    return ScrapeProblem.URL_NEEDS_HTTP if reply.startswith(b"HTTP/") else None


def _has_other_revision(
    page: str, access: MemberAccess, before: MemberReport, seconds: float
) -> bool:
    from clusters.etcd.external.probe import probe_endpoint

    reading = parse_page(page)
    if reading is None or not (revision := reading.counters.get(Series.WRITES)):
        return False
    after = probe_endpoint(access, seconds, before.cluster_id).report
    # The page has floats, which round a revision beyond 2**53.
    return revision < float(before.revision) or 0 < float(after.revision) < revision
