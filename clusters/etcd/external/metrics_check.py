"""Test where the members of an examined cluster serve their metrics."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from clusters.core.etcd.access import MemberAccess
from clusters.core.external.survey import EndpointAnswer, Route
from clusters.core.metrics.parsing import parse_page
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.series import Series
from clusters.core.observed import MemberReport
from clusters.etcd.metrics_page import MetricsPage, read_metrics


def check_metrics(
    accesses: Mapping[str, MemberAccess],
    answers: Sequence[EndpointAnswer],
    seconds: float,
) -> dict[str, ScrapeProblem]:
    """Return the problems of the endpoints at which exactly one member answered."""

    def check(answer: EndpointAnswer) -> ScrapeProblem | None:
        if answer.problem or answer.route != Route.MEMBER:
            return None
        return read_verified_metrics(
            accesses[answer.url], seconds, answer.report
        ).problem

    with ThreadPoolExecutor(max_workers=len(answers)) as threads:
        found = zip(answers, threads.map(check, answers), strict=True)
        return {answer.url: problem for answer, problem in found if problem}


def read_verified_metrics(
    access: MemberAccess, seconds: float, report: MemberReport
) -> MetricsPage:
    """Read the page of the member that gave `report`, from a URL that may be new."""
    page = read_metrics(access, seconds, report.member_id)
    # Single members with the default peer URL and token all have the same ID.
    is_ambiguous = access.metrics and len(report.members) == 1
    if is_ambiguous and _has_other_revision(page.text, access, report, seconds):
        return MetricsPage(problem=ScrapeProblem.URL_OTHER_MEMBER)
    return page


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
