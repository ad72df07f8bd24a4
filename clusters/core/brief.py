"""What is wrong with a cluster in one line, and what to do next: for lists."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from clusters.core.concern import Code, Concern
from clusters.core.health import ClusterState, MemberStatus
from clusters.core.text import NOTHING, Text, say
from clusters.core.verdict import MemberNow, Verdict

_MOST_NAMES = 3
_COMPACT = say("Compact and defragment")
_THREATS: Mapping[Code, tuple[Text, Text]] = {
    Code.DEFINITION_OUTDATED: (
        say("The configuration is outdated"),
        say("Adopt the running members"),
    ),
    Code.CORRUPT: (
        say("The members' data differ"),
        say("Compare the members' hashes"),
    ),
    Code.DIFFERS: (
        say("A member's data differs from the others"),
        say("Replace that member"),
    ),
    Code.DATA_REMOVED: (
        say("The data of a running member was removed"),
        say("Save a snapshot of it before it stops"),
    ),
    Code.DATA_RESET: (
        say("The data went back to an older revision"),
        say("Accept the data, or restore a backup"),
    ),
    Code.NO_SPACE: (
        say("No writes: the database is full"),
        say("Compact and defragment, then disarm the alarm"),
    ),
    Code.OTHER_ID: (
        say("The members report a different cluster ID"),
        say("Accept the ID if you restored the cluster"),
    ),
    Code.FOREIGN_PROCESS: (
        say("Another program answers at a member's port"),
        say("Stop that program"),
    ),
    Code.QUOTA_EXCEEDED: (say("The database exceeds its quota"), _COMPACT),
    Code.QUOTA_NEAR: (say("The database is nearly full"), _COMPACT),
}

# Of one member, of several, and what to do; the worst first.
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
class Brief:
    """Both are empty while nothing is wrong."""

    cause: Text = NOTHING
    act: Text = NOTHING

    def as_json(self) -> dict[str, Any]:
        return {"cause": self.cause.as_json(), "act": self.act.as_json()}


def brief(
    judged: Verdict,
    members: Sequence[MemberNow],
    concerns: Sequence[Concern],
    *,
    restarts: bool,
) -> Brief:
    """The cause that weighs most, and what mends it."""
    if judged.state in {ClusterState.HEALTHY, ClusterState.UNKNOWN}:
        return Brief()
    told = [_threat(judged, concerns), *_down(members, restarts=restarts)]
    causes = [one for one in told if one.cause]
    if not causes:
        return Brief(cause=judged.what, act=judged.do)
    cause = causes[0].cause
    for other in causes[1:]:
        cause = say("{first}; {second}", first=cause, second=other.cause)
    return Brief(cause=cause, act=causes[0].act)


def _threat(judged: Verdict, concerns: Sequence[Concern]) -> Brief:
    """Without a quorum its members come first, unless others are at their ports."""
    found = next((one.code for one in concerns if one.is_threat), None)
    leads = judged.state == ClusterState.DEGRADED or found in {
        Code.FOREIGN_PROCESS,
        Code.DEFINITION_OUTDATED,
    }
    return Brief(*_THREATS[found]) if found and leads else Brief()


def _down(members: Sequence[MemberNow], *, restarts: bool) -> Iterator[Brief]:
    """Members that do not serve, by what is wrong with them; the worst first."""
    down = [member for member in members if not (member.serves or member.is_port_taken)]
    gone = [member for member in down if member.status != MemberStatus.STARTED]
    for status, (one, several, act) in _DOWN.items():
        # Who only lacks the others will serve again when they do.
        names = [member.name for member in gone or down if member.status == status]
        if not names:
            continue
        who = _listed(names)
        cause = Text((one if len(names) == 1 else several).template, {"names": who})
        is_asked = all(m.is_stopped for m in down if m.name in names)
        if status == MemberStatus.UNSTARTED and (is_asked or not restarts):
            yield Brief(cause, say("Start {name}", name=who))
        else:
            yield Brief(cause, Text(act.template, {"names": who}))


def _listed(names: Sequence[str]) -> Text | str:
    if len(names) > _MOST_NAMES:
        return say("{count} members", count=len(names))
    return ", ".join(names)
