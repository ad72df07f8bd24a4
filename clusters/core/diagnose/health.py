"""Express the results of a health check as findings."""

from collections.abc import Iterator

from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.diagnose.observation import Observation
from clusters.core.etcd.ids import as_hex
from clusters.core.external.member_health import CheckedMember
from clusters.core.external.summary import KEEP_LEFT_OUT_OFF, LEARNERS_ONLY, is_silent
from clusters.core.external.survey import EndpointAnswer
from clusters.core.health.alarms import SPACE_CODES, find_alarm_issues
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.partitions import find_unconnected_pairs
from clusters.core.health.status import ClusterState
from clusters.core.health.summary import HealthSummary
from clusters.core.text import say

MEMBER_DOWN, NO_QUORUM, SPLIT_BRAIN = "member_down", "no_quorum", "split_brain"
# These are reported for each endpoint, or as not checked.
_ABOUT_ENDPOINTS = {
    IssueCode.FOREIGN_PROCESS,
    IssueCode.ENDPOINT_FAILING,
    IssueCode.NOT_REACHABLE,
}
SEE_STEPS = Remedy(text=say("Follow the repair steps below."))


def judge_health(seen: Observation, summary: HealthSummary) -> Iterator[Finding]:
    """Yield all but the findings about space, which the check-up has."""
    if seen.health.split:
        yield _split_brain(seen)
        return
    down, unlisted = find_down_members(seen), find_unlisted(seen)
    if summary.state == ClusterState.NO_QUORUM:
        yield Finding(
            code=NO_QUORUM,
            severity=Severity.CRITICAL,
            text=summary.what,
            cause=summary.why,
            remedies=(Remedy(text=summary.do), SEE_STEPS),
        )
    else:
        yield from (_member_finding(member, seen) for member in down)
    yield from map(_unlisted_finding, unlisted)
    if summary.code == LEARNERS_ONLY:
        remedy = Remedy(text=summary.do)
        yield Finding(code=summary.code, text=summary.what, remedies=(remedy,))
    issues = (*find_alarm_issues(seen.spec, seen.serving, "etcdctl"), *summary.notes)
    skipped = SPACE_CODES | _ABOUT_ENDPOINTS
    yield from (_issue_finding(i) for i in issues if i.code not in skipped)
    yield from _link_findings(seen)
    explained = {one.url for one in down} | {one.url for one in unlisted}
    spare = set(seen.advertised) - {member.url for member in seen.health.members}
    rest = [a for a in seen.survey.answers if a.url not in explained | spare]
    # The advice of login_without_quorum starts members before survivors are saved.
    yield from (f for f in _endpoint_findings(rest) if f.code != "login_without_quorum")


def find_down_members(seen: Observation) -> list[CheckedMember]:
    """Return the members that fail, unless only the connection's settings are wrong."""
    problems = {a.url: a for a in seen.survey.answers if a.problem}

    def is_down(member: CheckedMember) -> bool:
        if member.report is None and member.url in problems:
            return is_silent(problems[member.url])
        return bool(member.diagnosis.why)

    return list(filter(is_down, seen.health.members))


def find_unlisted(seen: Observation) -> list[EndpointAnswer]:
    """Return the endpoints of former members; --cluster adds only current ones."""
    return [a for a in seen.health.left_out if a.url not in seen.advertised]


def _unlisted_finding(answer: EndpointAnswer) -> Finding:
    do = say(
        "The steps below add it again. If it never was a member, correct --endpoints."
    )
    return Finding(
        code="not_a_member",
        text=say("{url} does not answer, and belongs to no member.", url=answer.url),
        remedies=(Remedy(text=KEEP_LEFT_OUT_OFF), Remedy(text=do)),
    )


def _split_brain(seen: Observation) -> Finding:
    do = say(
        "Stop the clients, and save a snapshot of each cluster. Decide which one to "
        "keep, and stop the other's members. Then run diagnose again for the steps "
        "that add them."
    )
    return Finding(
        code=SPLIT_BRAIN,
        severity=Severity.CRITICAL,
        text=say("The members have split into clusters with separate data."),
        cause=say("Old members run after a restore, or one started without its data."),
        evidence=tuple(
            say(
                "{url}: cluster {id}, revision {revision}.",
                url=answer.url,
                id=as_hex(answer.report.cluster_id),
                revision=answer.report.revision or "?",
            )
            for answer in seen.survey.answers
            if answer.report.cluster_id
        ),
        remedies=(Remedy(text=do),),
    )


def _member_finding(member: CheckedMember, seen: Observation) -> Finding:
    text = say("The member {name} is down or cut off.", name=member.name)
    why, advice = member.diagnosis.why, member.diagnosis.advice
    if {report.revision for report in seen.serving.values()} == {1}:
        advice = say(
            "The serving members have never stored a key. If the cluster had keys, "
            "this member may have the only copy. Then do not follow the steps below: "
            "stop the others, and run diagnose again with --member set to this "
            "member's endpoint."
        )
    first = (Remedy(text=advice),) if advice else ()
    return Finding(code=MEMBER_DOWN, text=text, cause=why, remedies=(*first, SEE_STEPS))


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
    do = say(
        "Check the network and firewalls between their peer URLs, both ways. If those "
        "work, restart one of the two: etcd can keep a restarted peer marked as "
        "inactive, and then refuses to add members."
    )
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
