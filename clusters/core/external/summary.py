"""The health summary of an external cluster.

The panel may reach only some members, so the summary claims only what it has seen. One
linearizable read proves a quorum; silence proves nothing.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from clusters.core.etcd.ids import as_hex
from clusters.core.etcd.topology import quorum
from clusters.core.external.incidents import find_incident, repair_command
from clusters.core.external.member_health import CheckedMember, diagnose_endpoint
from clusters.core.external.survey import PROXY_ID, EndpointAnswer, find_sides
from clusters.core.health import lost_keys
from clusters.core.health.brief import HealthBrief, build_health_brief
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.lost_quorum import describe_lost_quorum
from clusters.core.health.reachability import HOST_UNREACHABLE
from clusters.core.health.status import ClusterState, describe_fault_tolerance
from clusters.core.health.summary import HealthSummary, describe_cut_off
from clusters.core.observed import NO_LEADER, MemberReport
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count

LEARNERS_ONLY = "learners_only"
KEEP_LEFT_OUT_OFF = say(
    "If it was removed, or left out of a restore, keep its etcd off: with its old "
    "data, it could form a second cluster."
)
KEEP_SIDES_APART = say(
    "Do not reconnect the sides before you have compared their data, and stopped etcd "
    "on the side that you give up. Members exit when they learn that the other side "
    "has removed them."
)
LOST_CREDENTIALS = HealthSummary(
    state=ClusterState.UNKNOWN,
    what=say(
        "The panel cannot decrypt this cluster's credentials because its secret key "
        "has changed, so it can neither check nor back up the cluster."
    ),
    do=say(
        "Add the previous key to ETCDPANEL_SECRET_KEY_FALLBACKS and restart the panel, "
        "or enter the credentials again in the connection settings."
    ),
    code=lost_keys.CODE,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class ExternalCheckResult:
    """What one check found. `reports` are those of this cluster's members, by ID.

    `name` is the cluster's name in the panel, if it is connected. Its owner has
    accepted the learners whose IDs are in `intended_learners`.
    """

    known_id: int
    via: str
    answers: Sequence[EndpointAnswer]
    members: Sequence[CheckedMember]
    reports: Mapping[str, MemberReport]
    name: str = ""
    intended_learners: Collection[str] = ()

    @property
    def is_proxied(self) -> bool:
        """Whether only a gRPC proxy answers, which lists itself as the only member."""
        return [member.id for member in self.members] == [PROXY_ID]

    @property
    def serving(self) -> int | None:
        """The number of voters seen serving, or None if the panel sees no member."""
        is_known = self.reports and not self.is_proxied
        return sum(member.serves for member in self.voters) if is_known else None

    @property
    def voters(self) -> list[CheckedMember]:
        return [member for member in self.members if not member.is_learner]

    @property
    def started_voters(self) -> list[CheckedMember]:
        return [member for member in self.voters if member.has_started]

    @property
    def shows_membership(self) -> bool:
        """Whether `members` is the current list of one cluster that has a quorum."""
        return bool(self.serving) and not self.sides

    @property
    def failing(self) -> list[CheckedMember]:
        return [m for m in self.voters if not (m.serves or m.is_unchecked)]

    @property
    def foreign(self) -> list[EndpointAnswer]:
        """The answers of other clusters."""
        own = {0, self.known_id}
        return [a for a in self.answers if a.report.cluster_id not in own]

    @property
    def split(self) -> list[EndpointAnswer]:
        """The answers of other clusters that may run on this one's machines.

        Connecting refuses the endpoints of two clusters, so afterwards that is any.
        """
        return [a for a in self.foreign if self.name or self._shares_members(a)]

    @property
    def sides(self) -> Text:
        """Names the sides if the cluster has split and has kept its ID."""
        names, sides = {m.id: m.name for m in self.members}, find_sides(self.reports)
        each = (", ".join(sorted(names.get(k, k) for k in side)) for side in sides)
        text = say(
            "These members serve as separate clusters with the same ID, as after "
            "force-new-cluster on one member: {names}.",
            names=" | ".join(sorted(each)),
        )
        return text if sides else NOTHING

    def _shares_members(self, foreign: EndpointAnswer) -> bool:
        own = {m.id: m for r in self.reports.values() for m in r.members}.values()
        other = foreign.report.members
        if max(len(own), len(other)) <= 1:  # single members often have the default URLs
            return False
        peers = {url for member in own for url in member.peer_urls}
        return any(not peers.isdisjoint(member.peer_urls) for member in other) or (
            sum(foreign.url in member.client_urls for member in own) == 1
        )

    @property
    def unused(self) -> list[EndpointAnswer]:
        """The endpoints that fail, and at which no member is expected."""
        urls = {member.url for member in self.members}
        return [a for a in self.answers if not (a.report.reachable or a.url in urls)]

    @property
    def left_out(self) -> list[EndpointAnswer]:
        """The silent endpoints that no member can have, as in an unfinished repair."""
        if not self.serving or any(member.is_unchecked for member in self.members):
            return []
        listed = (m for r in self.reports.values() if r.serves for m in r.members)
        urls = {url for member in listed for url in member.client_urls}
        return [a for a in self.unused if is_silent(a) and a.url not in urls]

    @property
    def found_id(self) -> int:
        """The ID of one other cluster that has taken this one's place, or 0."""
        ids = {answer.report.cluster_id for answer in self.foreign}
        return ids.pop() if len(ids) == 1 and not self.reports else 0


def is_silent(answer: EndpointAnswer) -> bool:
    """Return whether its problem calls for a repair, rather than other settings."""
    if answer.problem is None:
        return False
    return bool(find_incident(ClusterState.UNREACHABLE, {"code": answer.problem.code}))


def summarize_external(
    found: ExternalCheckResult, issues: Sequence[HealthIssue]
) -> HealthSummary:
    """Summarize a check; `issues` are those that any cluster can have."""
    if not found.reports:
        return replace(_summarize_without_reports(found), notes=tuple(issues))
    issues = (*issues, *_endpoint_issues(found))
    if what := found.sides:
        return HealthSummary(
            state=ClusterState.DEGRADED,
            what=what,
            do=join_sentences(say("Stop the clients."), KEEP_SIDES_APART),
            code=IssueCode.FOREIGN_PROCESS.value,
            commands=(repair_command(found.name),) if found.name else (),
            notes=tuple(issues),
        )
    if not any(report.serves for report in found.reports.values()):
        return replace(_summarize_without_reads(found), notes=tuple(issues))
    issues = (*issues, *_learner_issues(found))
    what, why = _describe_serving(found), _describe_failing(found.failing)
    do = next(
        (m.diagnosis.advice for m in found.failing if m.diagnosis.advice), NOTHING
    )
    first = next((issue for issue in issues if issue.is_threat), None)
    if first is None:
        state = ClusterState.DEGRADED if found.failing else ClusterState.HEALTHY
        code = next((i.code.value for i in issues if i.code == IssueCode.AUTH_ON), "")
        return HealthSummary(
            state=state, what=what, why=why, do=do, code=code, notes=tuple(issues)
        )
    # Beside too few voters, “2 of 2 members healthy” would mislead.
    has_count = len(found.voters) > 1 and not any(
        issue.code == IssueCode.FEWER_VOTERS for issue in issues
    )
    return HealthSummary(
        state=ClusterState.DEGRADED,
        what=first.what,
        why=join_sentences(what, why) if has_count else why,
        do=join_sentences(first.do, do),
        code=first.code.value,
        commands=first.commands,
        notes=tuple(issue for issue in issues if issue is not first),
    )


def build_external_brief(
    summary: HealthSummary, found: ExternalCheckResult, issues: Sequence[HealthIssue]
) -> HealthBrief:
    """Return the cause and next step for the cluster list."""
    if summary.code in {issue.code for issue in issues if issue.is_threat}:
        return build_health_brief(summary, (), issues, restarts=False)
    if summary.state == ClusterState.HEALTHY:
        return HealthBrief()
    cause = summary.what
    has_no_threat = summary.code in {"", IssueCode.AUTH_ON}
    if summary.state == ClusterState.DEGRADED and has_no_threat:
        names = ", ".join(member.name for member in found.failing)
        cause = say("Not seen serving: {names}", names=names)
    elif found.found_id:
        cause = say("The members report a different cluster ID")
    return HealthBrief(cause, say("Details"))


def _summarize_without_reports(found: ExternalCheckResult) -> HealthSummary:
    if found.found_id:
        return _summarize_other_cluster(found)
    # An endpoint that answers tells more than one that is silent.
    answer = max(found.answers, key=lambda one: one.report.reachable)
    diagnosis, report = diagnose_endpoint(answer), answer.report
    summary = HealthSummary(
        state=ClusterState.UNREACHABLE,
        what=say(
            "No member answers the panel. The cluster may still serve its clients."
        ),
        why=diagnosis.why,
        do=diagnosis.advice,
        code=diagnosis.cause,
    )
    if diagnosis.cause == HOST_UNREACHABLE:
        what = describe_cut_off(found.via)
        do = say("Check the panel's connection to {hosts}.", hosts=found.via)
        return replace(summary, state=ClusterState.UNKNOWN, what=what, do=do)
    if report.reachable and not report.cluster_id:
        what = say("etcd does not admit the panel, so the cluster's state is unknown.")
        code = diagnosis.cause or IssueCode.AUTH_ON.value
        return replace(summary, state=ClusterState.UNKNOWN, what=what, code=code)
    return summary


def _summarize_other_cluster(found: ExternalCheckResult) -> HealthSummary:
    return HealthSummary(
        state=ClusterState.DEGRADED,
        what=say(
            "Another cluster answers at {urls}: its ID is {found} instead of {known}.",
            urls=", ".join(answer.url for answer in found.foreign),
            found=as_hex(found.found_id),
            known=as_hex(found.known_id),
        ),
        why=say("The panel takes no snapshots of it."),
        do=say(
            "If you restored or recreated the cluster, accept the new ID. Otherwise "
            "correct the endpoints in the connection settings."
        ).or_standalone(
            say("This report does not cover it. Diagnose each cluster separately.")
        ),
        code=IssueCode.OTHER_ID.value,
    )


def _summarize_without_reads(found: ExternalCheckResult) -> HealthSummary:
    reports, why = found.reports.values(), _describe_failing(found.failing)
    if all(r.is_learner and r.error != NO_LEADER for r in reports):
        return HealthSummary(
            state=ClusterState.UNKNOWN,
            what=say(
                "Only learners answer the panel, which cannot prove a quorum."
            ).or_standalone(say("Only learners answer, which cannot prove a quorum.")),
            why=why,
            do=say("Check the voters, or add the endpoint of one."),
            code=LEARNERS_ONLY,
        )
    needed = quorum(len(found.voters))
    if sum(member.report is None for member in found.voters) >= needed:
        doubt = say(
            "The members that the panel cannot reach may still have a quorum."
        ).or_standalone(
            say("The members that were not reached may still have a quorum.")
        )
        why = join_sentences(why, doubt)
    checked = (one for one in found.voters if not one.is_unchecked)
    not_serving = {one.name: one.diagnosis.status for one in checked if not one.serves}
    return HealthSummary(
        state=ClusterState.NO_QUORUM,
        what=describe_lost_quorum(not_serving),
        why=why,
        do=say(
            "Check the machines and the network between them. Restart no member that "
            "still runs before you have saved its data."
        ),
    )


def _describe_serving(found: ExternalCheckResult) -> Text:
    size, serving = len(found.voters), found.serving
    if serving is None:
        return say("The cluster has a quorum. A gRPC proxy hides its members.")
    is_partial = any(member.is_unchecked for member in found.voters)
    if serving >= quorum(size) and not is_partial:
        return describe_fault_tolerance(serving, size)
    return say(
        "The cluster has a quorum. The panel sees {serving} of {size} members serving.",
        serving=serving,
        size=size,
    ).or_standalone(
        say("The cluster has a quorum. {serving} of {size} members were seen serving.")
    )


def _describe_failing(failing: Sequence[CheckedMember]) -> Text:
    each = (say("{name}: {why}", name=m.name, why=m.diagnosis.why) for m in failing)
    return join_sentences(*each)


def describe_accepting(name: str, size: int) -> Text:
    return say(
        "If this is intended, accept the size: etcdpanel cluster accept-size {name} "
        "--size {size}.",
        name=name,
        size=size,
    )


def _learner_issues(found: ExternalCheckResult) -> Iterator[HealthIssue]:
    accepted = found.intended_learners
    learners = [m for m in found.members if m.is_learner and m.id not in accepted]
    if learners and found.name:
        names = [member.name for member in learners]
        otherwise = say("Otherwise remove those that have never started.")
        if all(member.has_started for member in learners):
            otherwise = describe_accepting(found.name, len(found.started_voters))
        yield HealthIssue(
            code=IssueCode.LEARNER,
            what=say(
                "Learners do not vote, so they add no fault tolerance: {names}.",
                names=", ".join(names),
            ),
            do=join_sentences(say("Finish adding them."), otherwise),
            commands=(repair_command(found.name),),
            is_threat=False,
        )


def _endpoint_issues(found: ExternalCheckResult) -> Iterator[HealthIssue]:
    if foreign := found.split:
        yield HealthIssue(
            code=IssueCode.FOREIGN_PROCESS,
            what=diagnose_endpoint(foreign[0]).why,
            do=say(
                "If you restored this cluster, old and restored members now run side "
                "by side, and both may accept writes: save both, then stop one side. "
                "Otherwise correct the endpoints in the connection settings."
            ),
        )
    if unused := found.unused:
        do = say(
            "If its member was removed during a repair, add the member again. "
            "Otherwise remove {urls} from the connection settings.",
            urls=", ".join(answer.url for answer in unused),
        )
        yield HealthIssue(
            code=IssueCode.ENDPOINT_FAILING,
            what=diagnose_endpoint((found.left_out or unused)[0]).why,
            do=join_sentences(KEEP_LEFT_OUT_OFF, do) if found.left_out else do,
            commands=(repair_command(found.name),) if found.name else (),
            is_threat=False,
        )
    if names := [member.name for member in found.members if member.is_unchecked]:
        what = say_count(
            len(names),
            "{names} is not reachable from here: no endpoint was given that leads "
            "to it, so its state is unknown.",
            "{names} are not reachable from here: no endpoint was given that leads "
            "to them, so their state is unknown.",
            names=", ".join(names),
        )
        cut_off = _describe_failing([m for m in found.members if m.is_disconnected])
        yield HealthIssue(
            code=IssueCode.NOT_REACHABLE,
            what=join_sentences(what, cut_off),
            do=say("To check every member, add an endpoint for each."),
            is_threat=False,
        )
