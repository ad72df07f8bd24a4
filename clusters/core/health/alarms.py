"""Health issues that block writes, or soon will: alarms and a full database."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict

from clusters.core.etcd.etcdctl_line import EtcdctlLine
from clusters.core.etcd.ids import as_hex
from clusters.core.health.divergence import COMPARE_FIRST
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.space import SpaceState, get_space_usage
from clusters.core.health.space_commands import build_space_issue
from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec
from clusters.core.text import join_sentences, say
from clusters.core.tls.client_files import etcdctl_command

SPACE_CODES = frozenset(
    {IssueCode.NO_SPACE, IssueCode.QUOTA_EXCEEDED, IssueCode.QUOTA_NEAR}
)


def find_alarm_issues(
    spec: ClusterSpec, serving: Mapping[str, MemberReport], etcdctl: str = ""
) -> Iterator[HealthIssue]:
    """Yield the issues for active alarms and a nearly full database.

    An alarm on one member makes etcd refuse writes on all of them. `etcdctl` is the
    command with its connection flags, if these do not follow from `spec`.
    """
    raised = {alarm for report in serving.values() for alarm in report.alarms}
    if "CORRUPT" in raised:
        yield _corruption_issue(serving, etcdctl or _etcdctl(spec, serving))
    if (space := get_space_usage(spec, serving)) is None:
        return
    facts = SpaceState(
        has_alarm="NOSPACE" in raised, is_corrupt="CORRUPT" in raised, **asdict(space)
    )
    if facts.is_nearly_full:
        revision = max(report.revision for report in serving.values())
        yield build_space_issue(facts, revision, etcdctl or _etcdctl(spec, serving))


def corrupt_members(
    spec: ClusterSpec, reports: Mapping[str, MemberReport]
) -> list[str]:
    """Return the members named by a CORRUPT alarm, unless that is all of them.

    If the alarms name only former members, return their IDs.
    """
    if former := _find_former_members(reports):
        return sorted(map(as_hex, former))
    ids = {member_id for report in reports.values() for member_id in report.corrupt}
    names = {
        m.name for report in reports.values() for m in report.members if m.id in ids
    }
    found = [member.name for member in spec.peers if member.name in names]
    return found if len(found) < spec.size else []


def _find_former_members(reports: Mapping[str, MemberReport]) -> set[int]:
    """Return the IDs in CORRUPT alarms, if all are of members that were removed."""
    current = {member.id for report in reports.values() for member in report.members}
    ids = {member_id for report in reports.values() for member_id in report.corrupt}
    return ids if current and ids.isdisjoint({0, *current}) else set()


def _corruption_issue(serving: Mapping[str, MemberReport], etcdctl: str) -> HealthIssue:
    if _find_former_members(serving):
        return HealthIssue(
            code=IssueCode.CORRUPT,
            what=say("No writes: a former member has left a CORRUPT alarm."),
            do=say("Disarm the alarm."),
            commands=(EtcdctlLine.build("alarm disarm", etcdctl),),
        )
    named = {m.id: m.name for report in serving.values() for m in report.members}
    ids = {i for report in serving.values() for i in report.corrupt}
    what = say(
        "No writes: the members' data differ, and etcd cannot tell which copy is "
        "correct."
    )
    if corrupt_ids := ids - {0}:
        what = say(
            "No writes: the data of {names} differs from that of the other members.",
            names=", ".join(sorted(named.get(i, as_hex(i)) for i in corrupt_ids)),
        )
    then = say(
        "Then replace each wrong member. The alarm stays active until you disarm it "
        "(etcdctl alarm disarm)."
    )
    return HealthIssue(
        code=IssueCode.CORRUPT,
        what=what,
        do=join_sentences(COMPARE_FIRST, then),
        commands=(EtcdctlLine.build("endpoint hashkv", etcdctl),),
    )


def _etcdctl(spec: ClusterSpec, serving: Mapping[str, MemberReport]) -> str:
    """Return an etcdctl command for the serving members, with the leader last."""
    names = sorted(serving, key=lambda n: _is_leader(serving[n]))
    endpoints = [spec.published_client(spec.member(name)) for name in names]
    wants_login = any(report.wants_login for report in serving.values())
    return etcdctl_command(endpoints, wants_login=wants_login)


def _is_leader(report: MemberReport) -> bool:
    return report.leader_id == report.member_id != 0
