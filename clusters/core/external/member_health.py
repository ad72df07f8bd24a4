"""The status of each member of an external cluster, from a survey."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from clusters.core.etcd.ids import as_hex
from clusters.core.external.members import ExternalMember, member_specs
from clusters.core.external.survey import EndpointAnswer, Survey
from clusters.core.health.facts import MemberHealthFacts
from clusters.core.health.issue import IssueCode
from clusters.core.health.partitions import ActivePeers
from clusters.core.health.reachability import HOST_UNREACHABLE, PANEL_CUT_OFF
from clusters.core.health.status import READ_TIMEOUTS, MemberStatus
from clusters.core.observed import NO_FORWARDING, NO_LEADER, NO_TUNNEL, MemberReport
from clusters.core.text import NOTHING, Text, quote, say

NEVER_STARTED = "never_started"


@dataclass(frozen=True, slots=True)
class Diagnosis:
    """A member's status; the code, cause and advice are empty if nothing is wrong."""

    status: MemberStatus
    cause: str = ""
    why: Text = NOTHING
    advice: Text = NOTHING


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckedMember:
    """One listed member. `url` is where the panel expects it, or "" if nowhere."""

    id: str
    name: str
    is_learner: bool
    url: str
    diagnosis: Diagnosis
    report: MemberReport | None = None

    @property
    def serves(self) -> bool:
        return self.report is not None and self.report.serves

    @property
    def has_started(self) -> bool:
        return self.diagnosis.cause != NEVER_STARTED

    @property
    def is_unchecked(self) -> bool:
        return self.diagnosis.cause == IssueCode.NOT_REACHABLE

    @property
    def is_disconnected(self) -> bool:
        """Whether it has no endpoint, and no member lists it as a peer."""
        return self.is_unchecked and bool(self.diagnosis.why)

    def as_facts(self) -> MemberHealthFacts:
        diagnosis, report = self.diagnosis, self.report
        facts: MemberHealthFacts = {
            "id": self.id,
            "name": self.name,
            "role": "learner" if self.is_learner else "voter",
            "status": diagnosis.status.value,
            "cause": diagnosis.cause,
            "why": diagnosis.why.as_json() if diagnosis.why else None,
            "advice": diagnosis.advice.as_json() if diagnosis.advice else None,
            "serves": self.serves,
        }
        if report is None or not report.version:  # it did not report its status
            return facts
        return facts | {
            "is_leader": report.leader_id == report.member_id != 0,
            "version": report.version,
            "db_size": report.db_size,
            "db_size_in_use": report.db_size_in_use or None,  # etcd 3.3 reports none
            "quota": report.quota or None,
            "raft_index": report.raft_index,
            "revision": report.revision,
            "alarms": list(report.alarms),
        }


def judge_connections(
    members: Sequence[ExternalMember], active: ActivePeers
) -> dict[str, bool]:
    """Return by ID whether all pages list a member as a peer, or none; else omit it."""
    # Behind a load balancer, a page that lists its own member came from another one.
    is_direct = all(int(key, 16) not in peers for key, peers in active.items())
    found = {}
    for member in members if active else ():
        listed = [int(member.id, 16) in peers for peers in active.values()]
        if all(listed) or (is_direct and not any(listed)):
            found[member.id] = all(listed)
    return found


def check_members(
    survey: Survey,
    members: Sequence[ExternalMember],
    reports: Mapping[str, MemberReport],
    connected: Mapping[str, bool],
) -> tuple[CheckedMember, ...]:
    """Diagnose the members; `connected` is the result of `judge_connections`."""
    answers = {answer.url: answer for answer in survey.answers}
    taken = {member.endpoint for member in members}
    spare = {url for url in answers.keys() - taken if not answers[url].report.reachable}
    checked = []
    for member, spec in zip(members, member_specs(members), strict=True):
        # A member that is down when its endpoint is added has never answered there.
        url = member.endpoint or next((u for u in member.client_urls if u in spare), "")
        spare.discard(url)
        report = reports.get(member.id)
        if report is not None:
            diagnosis = _diagnose_answering(member, report)
        elif url in answers:
            diagnosis = diagnose_endpoint(
                answers[url], has_peers=connected.get(member.id, False)
            )
        else:
            diagnosis = _diagnose_without_endpoint(
                member, is_disconnected=connected.get(member.id) is False
            )
        checked.append(
            CheckedMember(
                id=member.id,
                name=spec.name,
                is_learner=member.is_learner,
                url=url,
                diagnosis=diagnosis,
                report=report,
            )
        )
    return tuple(checked)


def diagnose_endpoint(answer: EndpointAnswer, *, has_peers: bool = False) -> Diagnosis:
    """Explain why an endpoint gives no report of this cluster."""
    report, url = answer.report, answer.url
    if report.error in {NO_TUNNEL, NO_FORWARDING}:
        why = say("The SSH tunnel failed: {why}.", why=quote(report.error))
        return Diagnosis(MemberStatus.UNKNOWN, HOST_UNREACHABLE, why)
    if report.reachable and report.cluster_id:
        why = say(
            "Another cluster answers at {url}: its ID is {id}.",
            url=url,
            id=as_hex(report.cluster_id),
        )
        return Diagnosis(MemberStatus.UNREACHABLE, IssueCode.FOREIGN_PROCESS.value, why)
    why = say("{url} does not answer: {why}.", url=url, why=quote(report.error))
    advice = say(
        "Check etcd on that machine, and the network from the panel to it."
    ).or_standalone(say("Check etcd on that machine, and the network to it."))
    if report.reachable:
        why = say("{url} does not admit the panel.", url=url)
        advice = say("Check the credentials in the connection settings.")
    if (problem := answer.problem) is not None:
        why = problem.text
        # That advice is about choosing an endpoint; this one has been chosen.
        if problem.code != "endpoint_refused":
            advice = problem.advice or advice
    if has_peers:
        advice = say(
            "The other members are still connected to it. Check that its process is "
            "not frozen, then the panel's connection to its client port."
        ).or_standalone(
            say(
                "The other members are still connected to it. Its process may be "
                "frozen, or its client port cannot be reached from here."
            )
        )
        return Diagnosis(MemberStatus.UNREACHABLE, PANEL_CUT_OFF, why, advice)
    status = MemberStatus.UNKNOWN if report.reachable else MemberStatus.UNREACHABLE
    return Diagnosis(status, answer.problem.code if answer.problem else "", why, advice)


def _diagnose_answering(member: ExternalMember, report: MemberReport) -> Diagnosis:
    # A learner serves no linearizable reads.
    if report.serves or (member.is_learner and report.error != NO_LEADER):
        return Diagnosis(MemberStatus.STARTED)
    why = say("It answers, but serves no reads: {why}.", why=quote(report.error))
    if report.error in READ_TIMEOUTS:
        why = say("It answers, but its reads time out: it cannot reach a quorum.")
    return Diagnosis(MemberStatus.STARTED, why=why)


def _diagnose_without_endpoint(
    member: ExternalMember, *, is_disconnected: bool
) -> Diagnosis:
    if not member.name and not member.client_urls:
        return Diagnosis(
            MemberStatus.UNSTARTED,
            NEVER_STARTED,
            say("It was added to the cluster, but has not started yet."),
            say("Start it on its machine, or remove it with etcdctl member remove."),
        )
    why = NOTHING
    if is_disconnected:
        why = say("No member that answered is connected to it.")
    return Diagnosis(MemberStatus.UNKNOWN, IssueCode.NOT_REACHABLE.value, why)
