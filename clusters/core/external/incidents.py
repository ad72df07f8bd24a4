"""Which repair an external cluster needs, according to its last health check."""

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.external.member_health import NEVER_STARTED
from clusters.core.health.facts import ClusterHealthFacts, MemberHealthFacts
from clusters.core.health.issue import IssueCode
from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.spec import Role
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count

# With any other cause, such as a refused certificate, the connection needs the repair.
_DOWN_CAUSES = frozenset(
    {
        *("", NEVER_STARTED, PANEL_CUT_OFF, "endpoint_refused", "endpoint_unreachable"),
        *("endpoint_unresolved", "endpoint_silent", "endpoint_failed"),
        "endpoint_not_allowed",
    }
)


class IncidentKind(StrEnum):
    """What is wrong. A member that is NOT_JOINED is a learner, or no longer listed."""

    MEMBER_DOWN = "member_down"
    MEMBER_DAMAGED = "member_damaged"
    NOT_JOINED = "not_joined"
    NO_QUORUM = "no_quorum"
    NO_ANSWER = "no_answer"
    TWO_CLUSTERS = "two_clusters"
    DATA_RESET = "data_reset"
    DATA_DIFFERS = "data_differs"
    DATA_CHOSEN = "data_chosen"


_OUTAGES = (IncidentKind.MEMBER_DOWN, IncidentKind.NO_QUORUM, IncidentKind.NO_ANSWER)


@dataclass(frozen=True, slots=True)
class Incident:
    """An incident of one member or, without one, of the whole cluster."""

    kind: IncidentKind
    member: str = ""
    member_id: str = ""

    @property
    def title(self) -> Text:
        name = self.member
        return {
            IncidentKind.MEMBER_DOWN: say("Bring back {member}", member=name),
            IncidentKind.MEMBER_DAMAGED: say("Rebuild {member}", member=name),
            IncidentKind.NOT_JOINED: say("Finish adding {member}", member=name),
            IncidentKind.NO_QUORUM: say("Bring back the quorum"),
            IncidentKind.NO_ANSWER: say("Bring back the members"),
            IncidentKind.TWO_CLUSTERS: say("Decide which cluster to keep"),
            IncidentKind.DATA_RESET: say("Save the members that are down"),
            IncidentKind.DATA_DIFFERS: say("Decide which data to keep"),
            IncidentKind.DATA_CHOSEN: say("Keep the data of {member}", member=name),
        }[self.kind]


def describe_cure(incident: Incident, facts: ClusterHealthFacts) -> Text:
    """Say who is down, and what most likely cures it."""
    members = sorted(facts.get("members", {}).values(), key=lambda one: one["name"])
    answering = [m["name"] for m in members if m["status"] == MemberStatus.STARTED]
    down = [
        m["name"] for m in members if is_voter_down(m) and m["name"] not in answering
    ]
    who = say_count(
        len(down), "{names} is down.", "{names} are down.", names=", ".join(down)
    )
    kind, name, damaged = incident.kind, incident.member, damaged_names(facts)
    # A member with other or damaged data must not simply be started.
    if kind in _OUTAGES and not (facts.get("given_up") or damaged & {*down}):
        advice = _describe_outage(incident, down)
    else:
        advice = {
            IncidentKind.MEMBER_DAMAGED: say(
                "Replace the data of {name} with a copy from the others.", name=name
            )
            if name in damaged
            else warn_of_serving(name),
            IncidentKind.NOT_JOINED: say(
                "{name} is not a voting member yet.", name=name
            ),
            IncidentKind.DATA_CHOSEN: say(
                "These steps keep the data of {name}, and give up that of the others.",
                name=name,
            ),
        }.get(
            kind,
            say("Compare the members' data before you start, stop or replace any."),
        )
    return join_sentences(who if down else NOTHING, advice)


def warn_of_serving(name: str) -> Text:
    return say(
        "{name} is serving. Continue only if you know that its data is damaged.",
        name=name,
    )


def _describe_outage(incident: Incident, down: Sequence[str]) -> Text:
    if (name := incident.member) and name not in down:
        return say(
            "{name} runs, but does not serve. First check its network to the other "
            "members, which is the likeliest cause, and its log.",
            name=name,
        )
    if down:
        return say(
            "The likeliest cure is to start etcd there again. Compare the data first, "
            "in case a member has lost its own."
        )
    if incident.kind == IncidentKind.NO_ANSWER:
        return say("No member answers. Check that etcd runs and can be reached.")
    return say("The members run, but have no quorum. Check the network between them.")


def repair_command(cluster: str) -> str:
    """Return it without --member, whose meaning changes once the quorum is lost."""
    return f"etcdpanel cluster repair-commands {cluster}"


def find_incident(state: str, facts: ClusterHealthFacts) -> Incident | None:
    """Return the incident. No member is replaced while it may have the better data."""
    return find_conflict(state, facts) or _find_outage(state, facts)


def find_conflict(state: str, facts: ClusterHealthFacts) -> Incident | None:
    """Return the incident if the machines may hold two histories of the data."""
    if state not in {ClusterState.DEGRADED, ClusterState.NO_QUORUM}:
        return None
    codes = {facts.get("code"), *(note["code"] for note in facts.get("notes", ()))}
    if IssueCode.FOREIGN_PROCESS in codes:
        return Incident(IncidentKind.TWO_CLUSTERS)
    outage = _find_outage(state, facts)
    if (
        IssueCode.DATA_RESET in codes
        and outage
        and outage.kind == IncidentKind.MEMBER_DOWN
    ):
        return Incident(IncidentKind.DATA_RESET)
    return None


def _find_outage(state: str, facts: ClusterHealthFacts) -> Incident | None:
    """Return what to repair first. Rebuilding a member needs the others to serve."""
    if state == ClusterState.NO_QUORUM:
        return Incident(IncidentKind.NO_QUORUM)
    members = facts.get("members", {}).values()
    if state == ClusterState.UNREACHABLE:
        is_down = facts.get("code", "") in _DOWN_CAUSES
        return Incident(IncidentKind.NO_ANSWER) if is_down else None
    if state != ClusterState.DEGRADED or not any(one["serves"] for one in members):
        return None
    down, kind = list(filter(is_voter_down, members)), IncidentKind.MEMBER_DOWN
    if not down:
        down = [one for one in members if one["name"] in damaged_names(facts)]
        kind = IncidentKind.MEMBER_DAMAGED
    down.sort(key=lambda one: one["name"])
    return Incident(kind, down[0]["name"], down[0]["id"]) if down else None


def is_voter_down(member: MemberHealthFacts) -> bool:
    is_down = not member["serves"] and member["cause"] in _DOWN_CAUSES
    return is_down and member["role"] == Role.VOTER


def damaged_names(facts: ClusterHealthFacts) -> set[str]:
    """Return the members that an alarm names. Being outvoted proves no damage."""
    return set(facts.get("corrupt", ()))


def track_given_up(
    state: str,
    facts: ClusterHealthFacts,
    previous: ClusterHealthFacts,
    *,
    has_sides: bool = False,
) -> list[str]:
    """Return the IDs of the members whose machines last ran with other data.

    Once stopped, they look like any member that is down, but must not be restarted.
    """
    if facts.get("found_id"):  # the other cluster is the one that was kept
        return []
    is_reset = find_conflict(state, facts) == Incident(IncidentKind.DATA_RESET)
    is_contested = is_reset or has_sides
    return [
        key
        for key, one in facts["members"].items()
        if one["cause"] == IssueCode.FOREIGN_PROCESS
        or (is_contested if one["serves"] else key in previous.get("given_up", ()))
    ]
