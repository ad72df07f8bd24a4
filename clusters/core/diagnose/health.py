"""Express the results of a health check as findings."""

from collections.abc import Iterator

from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.diagnose.observation import Observation
from clusters.core.external.member_health import CheckedMember
from clusters.core.external.summary import LEARNERS_ONLY
from clusters.core.external.survey import EndpointAnswer
from clusters.core.health.alarms import SPACE_CODES, find_alarm_issues
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.partitions import find_unconnected_pairs
from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import ClusterState
from clusters.core.health.summary import HealthSummary
from clusters.core.text import say

MEMBER_DOWN, NO_QUORUM = "member_down", "no_quorum"
# Any other problem of an endpoint is one of its settings or certificates.
_NOT_REACHED = {"endpoint_refused", "endpoint_unreachable", "endpoint_unresolved"}
_HUNG = {"endpoint_silent", "endpoint_failed"}
# These are reported for each endpoint, or as not checked.
_ABOUT_ENDPOINTS = {
    IssueCode.FOREIGN_PROCESS,
    IssueCode.ENDPOINT_FAILING,
    IssueCode.NOT_REACHABLE,
}
_SEE_STEPS = Remedy(text=say("Follow the repair steps below."))


def judge_health(seen: Observation, summary: HealthSummary) -> Iterator[Finding]:
    """Yield all but the findings about space, which the check-up has."""
    down = find_down_members(seen)
    if summary.state == ClusterState.NO_QUORUM:
        yield Finding(
            code=NO_QUORUM,
            severity=Severity.CRITICAL,
            text=summary.what,
            cause=summary.why,
            remedies=(Remedy(text=summary.do), _SEE_STEPS),
        )
    else:
        yield from map(_member_finding, down)
    if summary.code == LEARNERS_ONLY:
        remedy = Remedy(text=summary.do)
        yield Finding(code=summary.code, text=summary.what, remedies=(remedy,))
    issues = (*find_alarm_issues(seen.spec, seen.serving, "etcdctl"), *summary.notes)
    skipped = SPACE_CODES | _ABOUT_ENDPOINTS
    yield from (_issue_finding(i) for i in issues if i.code not in skipped)
    yield from _link_findings(seen)
    explained = {member.url for member in down}
    spare = set(seen.advertised) - {member.url for member in seen.health.members}
    rest = [a for a in seen.survey.answers if a.url not in explained | spare]
    # Its advice, to start members, must wait until the survivors are saved.
    yield from (f for f in _endpoint_findings(rest) if f.code != "login_without_quorum")


def is_silent(answer: EndpointAnswer) -> bool:
    return answer.problem is not None and answer.problem.code in _NOT_REACHED | _HUNG


def find_down_members(seen: Observation) -> list[CheckedMember]:
    """Return the members that fail, unless only the connection's settings are wrong."""
    problems = {a.url: a.problem.code for a in seen.survey.answers if a.problem}

    def is_down(member: CheckedMember) -> bool:
        if member.report is None and member.url in problems:
            has_peers = member.diagnosis.cause == PANEL_CUT_OFF
            code = problems[member.url]
            return code in _HUNG or (code in _NOT_REACHED and not has_peers)
        return bool(member.diagnosis.why) or seen.is_disconnected(member)

    return list(filter(is_down, seen.health.members))


def _member_finding(member: CheckedMember) -> Finding:
    text = say("The member {name} is down or cut off.", name=member.name)
    why, advice = member.diagnosis.why, member.diagnosis.advice
    if member.is_unchecked:
        why = say("No member that answered is connected to it.")
    first = (Remedy(text=advice),) if advice else ()
    return Finding(
        code=MEMBER_DOWN, text=text, cause=why, remedies=(*first, _SEE_STEPS)
    )


def _issue_finding(issue: HealthIssue) -> Finding:
    return Finding(
        code=issue.code.value,
        severity=Severity.CRITICAL if issue.is_threat else Severity.INFO,
        text=issue.what,
        remedies=(Remedy(text=issue.do, commands=issue.commands),),
    )


def _link_findings(seen: Observation) -> Iterator[Finding]:
    names = {m.id: m.name for m in seen.health.members if m.report}
    links = find_unconnected_pairs({key: int(key, 16) for key in names}, seen.peers)
    do = say("Check the network and firewalls between their peer URLs, both ways.")
    for one, other in links:
        text = say(
            "{one} and {other} are not connected to each other.",
            one=names[one],
            other=names[other],
        )
        code = IssueCode.PARTITION.value
        yield Finding(code=code, text=text, remedies=(Remedy(text=do),))


def _endpoint_findings(answers: list[EndpointAnswer]) -> Iterator[Finding]:
    """Yield one finding for all endpoints with the same problem."""
    problems = {str(a.problem): a.problem for a in answers if a.problem}.values()
    for code in dict.fromkeys(problem.code for problem in problems):
        first, *others = (problem for problem in problems if problem.code == code)
        yield Finding(
            code=code,
            text=first.text,
            evidence=tuple(other.text for other in others),
            remedies=(Remedy(text=first.advice),),
        )
