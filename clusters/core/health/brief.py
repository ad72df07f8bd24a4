"""One-line health status and next step of a cluster, for list views."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.health.stopped import RUNS_OUTSIDE, STILL_RUNNING
from clusters.core.health.summary import HealthSummary, MemberHealth, find_renumbered
from clusters.core.text import NOTHING, Text, say

_MAX_NAMES = 3
_ALWAYS_FIRST = {
    IssueCode.FOREIGN_PROCESS,
    IssueCode.SPLIT,
    IssueCode.DEFINITION_OUTDATED,
}
_FIX_SPACE = say("Fix the space shortage")
_THREATS: Mapping[IssueCode, tuple[Text, Text]] = {
    IssueCode.SPLIT: (say("The cluster has split"), say("Recover the cluster")),
    IssueCode.DEFINITION_OUTDATED: (
        say("The configuration is outdated"),
        say("Adopt the running members"),
    ),
    IssueCode.CORRUPT: (
        say("The members' data differ"),
        say("Compare the members' hashes"),
    ),
    IssueCode.DIFFERS: (
        say("The members' data differ"),
        say("Compare the members' keys"),
    ),
    IssueCode.DATA_REMOVED: (
        say("The data of a running member was removed"),
        say("Save a snapshot of it before it stops"),
    ),
    IssueCode.DATA_RESET: (
        say("The data was replaced outside the panel"),
        say("Accept the data, or restore a backup"),
    ),
    IssueCode.NO_SPACE: (say("No writes: the database is full"), _FIX_SPACE),
    IssueCode.OTHER_ID: (
        say("The members report a different cluster ID"),
        say("Accept the ID if you restored the cluster"),
    ),
    IssueCode.FOREIGN_PROCESS: (
        say("Another program answers at a member's port"),
        say("Stop that program"),
    ),
    IssueCode.PARTITION: (
        say("Some hosts cannot reach each other"),
        say("Check the network between the hosts"),
    ),
    IssueCode.QUOTA_EXCEEDED: (say("The database exceeds its quota"), _FIX_SPACE),
    IssueCode.QUOTA_NEAR: (say("The database is nearly full"), _FIX_SPACE),
    IssueCode.FEWER_VOTERS: (say("Too few voters"), say("Add the missing members")),
}

# Singular message, plural message and next step, most severe first.
_DOWN: Mapping[MemberStatus, tuple[Text, Text, Text]] = {
    MemberStatus.LOST: (
        say("{names} lost its data"),
        say("{names} lost their data"),
        say("Replace {names}"),
    ),
    MemberStatus.CRASH_LOOP: (
        say("{names} keeps crashing"),
        say("{names} keep crashing"),
        say("Read the log of {names}"),
    ),
    MemberStatus.UNSTARTED: (
        say("{names} stopped"),
        say("{names} stopped"),
        say("The panel tries to restart {names}"),
    ),
    MemberStatus.UNREACHABLE: (
        say("{names} does not answer"),
        say("{names} do not answer"),
        say("Check the host and the log of {names}"),
    ),
    MemberStatus.STARTED: (
        say("{names} does not serve"),
        say("{names} do not serve"),
        say("Read the log of {names}"),
    ),
}


@dataclass(frozen=True, slots=True)
class HealthBrief:
    """The main cause and the next step; both are empty if nothing is wrong."""

    cause: Text = NOTHING
    act: Text = NOTHING

    def as_json(self) -> dict[str, Any]:
        return {"cause": self.cause.as_json(), "act": self.act.as_json()}


def build_health_brief(
    summary: HealthSummary,
    members: Sequence[MemberHealth],
    issues: Sequence[HealthIssue],
    *,
    restarts: bool,
) -> HealthBrief:
    """Return the causes, most severe first, and the next step for the first."""
    if summary.state in {
        ClusterState.HEALTHY,
        ClusterState.UNKNOWN,
        ClusterState.STOPPED,
    }:
        return HealthBrief()
    if summary.code in {STILL_RUNNING, RUNS_OUTSIDE}:
        return HealthBrief(cause=summary.what, act=summary.do)
    briefs = [
        _issue_brief(summary, issues),
        *_down_member_briefs(members, restarts=restarts),
    ]
    causes = [one for one in briefs if one.cause]
    if not causes:
        return HealthBrief(cause=summary.what, act=summary.do)
    cause = causes[0].cause
    for other in causes[1:]:
        cause = say("{first}; {second}", first=cause, second=other.cause)
    return HealthBrief(cause=cause, act=causes[0].act)


def _issue_brief(summary: HealthSummary, issues: Sequence[HealthIssue]) -> HealthBrief:
    """Describe the most severe issue.

    Without a quorum the down members take precedence, unless a foreign process holds a
    port or the definition does not match the members.
    """
    first = next((one for one in issues if one.is_threat), None)
    if first is None:
        return HealthBrief()
    leads = summary.state == ClusterState.DEGRADED or first.code in _ALWAYS_FIRST
    cause, act = _THREATS[first.code]
    brief = HealthBrief(first.brief or cause, first.brief_act or act)
    return brief if leads else HealthBrief()


def _down_member_briefs(
    members: Sequence[MemberHealth], *, restarts: bool
) -> Iterator[HealthBrief]:
    """Describe the members that do not serve, by status, most severe first."""
    down = [member for member in members if not (member.serves or member.is_port_taken)]
    gone = [member for member in down if member.status != MemberStatus.STARTED]
    if renumbered := find_renumbered(members):
        subject = _format_names(renumbered)
        action = say("Recover the cluster")
        if any(member.serves for member in members):
            action = say("Replace {names}", names=subject)
        yield HealthBrief(say("New host address for {names}", names=subject), action)
        down = gone = [member for member in gone if member.name not in renumbered]
    for status, (one, several, action) in _DOWN.items():
        # Members that only lack a quorum recover when the others do.
        names = [member.name for member in gone or down if member.status == status]
        if not names:
            continue
        subject = _format_names(names)
        cause = Text((one if len(names) == 1 else several).template, {"names": subject})
        is_stopped_by_user = all(m.is_stopped for m in down if m.name in names)
        if status == MemberStatus.UNSTARTED and (is_stopped_by_user or not restarts):
            yield HealthBrief(cause, say("Start {name}", name=subject))
        else:
            yield HealthBrief(cause, Text(action.template, {"names": subject}))


def _format_names(names: Sequence[str]) -> Text | str:
    if len(names) > _MAX_NAMES:
        return say("{count} members", count=len(names))
    return ", ".join(names)
