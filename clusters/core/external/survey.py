"""The answers of an external cluster's endpoints at one moment."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from clusters.core.errors import BackendError
from clusters.core.etcd.ids import as_hex
from clusters.core.external.members import ExternalMember
from clusters.core.members.split import group_serving
from clusters.core.observed import ListedMember, MemberReport

# A gRPC proxy lists itself as the only member, with this ID.
PROXY_ID = "0"
# Replaces NUL, which PostgreSQL cannot store. Both are unprintable.
_SUBSTITUTE = "\x1a"


class Route(StrEnum):
    """What an endpoint leads to."""

    MEMBER = "member"
    LOAD_BALANCER = "load_balancer"
    PROXY = "grpc_proxy"
    UNKNOWN = "unknown"


@dataclass(frozen=True, kw_only=True, slots=True)
class EndpointAnswer:
    """The probe of one endpoint. `problem` names the cause if it is not usable.

    Behind a load balancer, `others` are the reports of the further members that
    answered. A gRPC proxy's report has the member ID 0, and otherwise the status of
    any member.
    """

    url: str
    report: MemberReport
    problem: BackendError | None = None
    others: tuple[MemberReport, ...] = ()

    @property
    def reports(self) -> tuple[MemberReport, ...]:
        return (self.report, *self.others)

    @property
    def route(self) -> Route:
        if is_proxy(self.report):
            return Route.PROXY
        if self.others:
            return Route.LOAD_BALANCER
        return Route.MEMBER if self.report.member_id else Route.UNKNOWN


@dataclass(frozen=True, kw_only=True, slots=True)
class Survey:
    """The answers of all endpoints, and the cluster that they belong to.

    `cluster_id` is 0 if no member answered. `reports` are those of this cluster's
    members, by hexadecimal ID. `members` is empty if none could list them. After a
    split, it has those of all sides.
    """

    answers: tuple[EndpointAnswer, ...]
    cluster_id: int = 0
    members: tuple[ExternalMember, ...] = ()
    reports: Mapping[str, MemberReport] = field(default_factory=dict)

    @property
    def is_proxied(self) -> bool:
        """Return whether only gRPC proxies answered, which hide the real members.

        The leader is then not among `members`.
        """
        return set(self.reports) == {PROXY_ID}


def is_proxy(report: MemberReport) -> bool:
    return bool(report.members) and not any(listed.id for listed in report.members)


def find_sides(reports: Mapping[str, MemberReport]) -> list[tuple[str, ...]]:
    """Return the serving members of each side, if one cluster ID has several."""
    sides = group_serving(reports)
    return sorted(sides) if len(sides) > 1 else []


def build_survey(
    answers: Sequence[EndpointAnswer],
    expected_id: int = 0,
    known: Sequence[ExternalMember] = (),
) -> Survey:
    """Match the answers to members by cluster ID and member ID, never by address.

    A `known` member that does not answer keeps its endpoint, unless another member
    answers there now.
    """
    identified = (a.report.cluster_id for a in answers if a.report.reachable)
    cluster_id = expected_id or next(filter(None, identified), 0)
    own = _own_reports(answers, cluster_id)
    by_id = {as_hex(report.member_id): report for _, report in reversed(own)}
    silent = {answer.url for answer in answers} - {url for url, _ in own}
    urls = {m.id: m.endpoint for m in known if m.endpoint in silent}
    urls |= {as_hex(report.member_id): url for url, report in reversed(own)}
    lists = [_newest_list([by_id[key] for key in side]) for side in find_sides(by_id)]
    everyone = [*{one.id: one for each in lists for one in each}.values()]
    members = (
        ExternalMember(
            id=as_hex(listed.id),
            name=listed.name.replace("\0", _SUBSTITUTE),
            peer_urls=listed.peer_urls,
            client_urls=listed.client_urls,
            is_learner=listed.is_learner,
            endpoint=urls.get(as_hex(listed.id), ""),
        )
        for listed in everyone or _newest_list([report for _, report in own])
    )
    return Survey(
        answers=tuple(answers),
        cluster_id=cluster_id if own else 0,
        members=tuple(sorted(members, key=lambda member: (member.name, member.id))),
        reports=by_id,
    )


def _own_reports(
    answers: Sequence[EndpointAnswer], cluster_id: int
) -> list[tuple[str, MemberReport]]:
    """Return the cluster's reports with their URLs, a member's own endpoint first.

    Proxies count only if no member answers.
    """
    direct_first = sorted(answers, key=lambda answer: answer.route != Route.MEMBER)
    own = [
        (answer.url, report)
        for answer in direct_first
        for report in answer.reports
        if report.reachable and cluster_id and report.cluster_id == cluster_id
    ]
    return [(url, report) for url, report in own if not is_proxy(report)] or own


def _newest_list(reports: Sequence[MemberReport]) -> tuple[ListedMember, ...]:
    newest = max(
        (report for report in reports if report.members),
        key=lambda report: (report.serves, report.raft_index),
        default=None,
    )
    if newest is None:
        return ()
    # Registered proxies list each other, all with the same ID.
    return newest.members[:1] if is_proxy(newest) else newest.members
