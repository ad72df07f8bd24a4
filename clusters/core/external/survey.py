"""The answers of an external cluster's endpoints at one moment."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from clusters.core.errors import BackendError
from clusters.core.etcd.ids import as_hex
from clusters.core.external.members import ExternalMember
from clusters.core.observed import MemberReport


@dataclass(frozen=True, kw_only=True, slots=True)
class EndpointAnswer:
    """The probe of one endpoint. `problem` names the cause if it is not usable."""

    url: str
    report: MemberReport
    problem: BackendError | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class Survey:
    """The answers of all endpoints, and the cluster that they belong to.

    `cluster_id` is 0 if no member answered. `reports` are those of this cluster's
    members, by hexadecimal ID. `members` is empty if none could list them.
    """

    answers: tuple[EndpointAnswer, ...]
    cluster_id: int = 0
    members: tuple[ExternalMember, ...] = ()
    reports: Mapping[str, MemberReport] = field(default_factory=dict)


def build_survey(
    answers: Sequence[EndpointAnswer],
    expected_id: int = 0,
    known: Sequence[ExternalMember] = (),
) -> Survey:
    """Match the answers to members by cluster ID and member ID, never by address.

    A `known` member that does not answer keeps its endpoint, unless another member
    answers there now.
    """
    reachable = [answer for answer in answers if answer.report.reachable]
    cluster_id = expected_id or next((a.report.cluster_id for a in reachable), 0)
    own = [a for a in reachable if a.report.cluster_id == cluster_id]
    by_id = {as_hex(answer.report.member_id): answer for answer in reversed(own)}
    answering = {answer.url for answer in own}
    silent = {answer.url for answer in answers} - answering
    urls = {m.id: m.endpoint for m in known if m.endpoint in silent}
    urls |= {member_id: answer.url for member_id, answer in by_id.items()}
    listing = max(
        (answer.report for answer in own if answer.report.members),
        key=lambda report: (report.serves, report.raft_index),
        default=None,
    )
    members = (
        ExternalMember(
            id=as_hex(listed.id),
            name=listed.name,
            peer_urls=listed.peer_urls,
            client_urls=listed.client_urls,
            is_learner=listed.is_learner,
            endpoint=urls.get(as_hex(listed.id), ""),
        )
        for listed in (listing.members if listing else ())
    )
    return Survey(
        answers=tuple(answers),
        cluster_id=cluster_id if own else 0,
        members=tuple(sorted(members, key=lambda member: (member.name, member.id))),
        reports={member_id: answer.report for member_id, answer in by_id.items()},
    )
