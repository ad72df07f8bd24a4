"""Health summary of a cluster: its state, the cause and the advice.

`healthy` means that the cluster's own members answer linearizable reads, that no known
alarm or quota blocks writes, and that nothing threatens the data.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import reduce

from clusters.core.etcd.topology import quorum
from clusters.core.health.addresses import ADDRESS_CHANGED, changed_address_advice
from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.health.lost_data import (
    choose_data_loss_remedy,
    data_loss_advice,
    is_lost,
)
from clusters.core.health.lost_quorum import describe_lost_quorum
from clusters.core.health.reachability import (
    HOST_UNREACHABLE,
    PANEL_CUT_OFF,
    UNREACHABLE_CAUSES,
)
from clusters.core.health.status import (
    FROZEN,
    READ_TIMEOUTS,
    ClusterState,
    MemberStatus,
    describe_fault_tolerance,
)
from clusters.core.text import NOTHING, Text, join_sentences, quote, say, say_count

_SERVING = frozenset({ClusterState.HEALTHY, ClusterState.DEGRADED})
_OTHER_MEMBERSHIP = {IssueCode.SPLIT, IssueCode.DEFINITION_OUTDATED}
_FROM_THE_DEFINITION = {
    *_OTHER_MEMBERSHIP,
    IssueCode.OTHER_ID,
    IssueCode.FOREIGN_PROCESS,
    IssueCode.DATA_RESET,
    IssueCode.DATA_REMOVED,
}
_NO_DISK = say("The data disk is missing on {hosts}, so {names} cannot start.")
_OUT_OF_REACH = say("The panel cannot reach {names} on {hosts}.")
_CUT_OFF = say("The panel cannot reach {names} on {hosts}, but other members can.")
_CAUSE_LABELS = {
    "data_damaged": say("its data is damaged"),
    ADDRESS_CHANGED: say("its host has a new address"),
}
_STATUS_LABELS: Mapping[MemberStatus, Text] = {
    MemberStatus.UNSTARTED: say("stopped"),
    MemberStatus.UNREACHABLE: say("does not answer"),
    MemberStatus.CRASH_LOOP: say("keeps crashing"),
    MemberStatus.LOST: say("its data is gone"),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberHealth:
    """The health of one voter as last observed.

    `error` explains why a reachable member does not serve, and `advice` how to fix it.
    `is_port_taken` means another program holds its port. `is_emptied` means it still
    runs although its data was deleted. `is_stopped` means a user stopped it. `cause` is
    the code for why it is down. `is_host_new` means that another machine, or a
    reinstalled one, answers at its host's address. `lacks_disk` means that it is
    silent, and that its host answers without its data disk.
    """

    name: str
    status: MemberStatus
    serves: bool = False
    error: str = ""
    advice: Text = NOTHING
    is_port_taken: bool = False
    lacks_address: bool = False
    is_emptied: bool = False
    is_stopped: bool = False
    cause: str = ""
    host: str = ""
    is_host_new: bool = False
    lacks_disk: bool = False

    @property
    def may_be_serving(self) -> bool:
        """Return whether the panel cannot tell that the member is down."""
        return self.cause in UNREACHABLE_CAUSES


@dataclass(frozen=True, kw_only=True, slots=True)
class HealthSummary:
    """A cluster's state with a headline (`what`), cause (`why`) and advice (`do`).

    `code` and `commands` belong to the main issue; `notes` are the issues that the
    messages do not cover.
    """

    state: ClusterState
    what: Text
    why: Text = NOTHING
    do: Text = NOTHING
    code: str = ""
    commands: tuple[str, ...] = ()
    notes: tuple[HealthIssue, ...] = ()

    def as_json(self) -> ClusterHealthFacts:
        """Serialize for storage; the state is stored separately."""
        return {
            "what": self.what.as_json(),
            "why": self.why.as_json(),
            "do": self.do.as_json(),
            "code": self.code,
            "commands": list(self.commands),
            "notes": [note.as_json() for note in self.notes],
        }


def summarize_health(
    members: Sequence[MemberHealth],
    issues: Sequence[HealthIssue] = (),
    *,
    restarts: bool = True,
    is_published: bool = False,
    others_serve: bool = False,
    listed_voters: int = 0,
) -> HealthSummary:
    """Summarize a cluster's health.

    `restarts` is whether automatic repair is on. The members of a cluster that
    `is_published` run on machines of their own, from which the panel can be cut off.
    `others_serve` means that members serve which the definition lacks. `listed_voters`
    is their number in etcd's member list, if a member has shown it.
    """
    if not members or all(m.status == MemberStatus.UNKNOWN for m in members):
        return HealthSummary(state=ClusterState.UNKNOWN, what=say("Not checked yet."))
    is_cut_off = is_published and all(member.may_be_serving for member in members)
    if is_cut_off and not others_serve:
        return _cut_off_summary(members, issues)
    state, what = _quorum_state(members)
    down = [member for member in members if not member.serves]
    why = _describe_down_members(down)
    do = _recovery_advice(
        members, down, listed_voters or len(members), restarts=restarts
    )
    first = next((issue for issue in issues if issue.is_threat), None)
    if first is not None and first.code in _OTHER_MEMBERSHIP:
        # Counts and advice that follow from the definition would mislead.
        return HealthSummary(
            state=ClusterState.DEGRADED if others_serve or state in _SERVING else state,
            what=first.what,
            do=first.do,
            code=first.code.value,
            notes=tuple(c for c in issues if c.code not in _FROM_THE_DEFINITION),
        )
    if first is None or (
        state not in _SERVING and first.code != IssueCode.FOREIGN_PROCESS
    ):
        codes = (
            issue.code.value for issue in issues if issue.code != IssueCode.LOGGED_IN
        )
        code = next(codes, "")
        return HealthSummary(
            state=state, what=what, why=why, do=do, code=code, notes=tuple(issues)
        )
    notes = tuple(issue for issue in issues if issue is not first)
    is_served = state in _SERVING
    return HealthSummary(
        state=ClusterState.DEGRADED if is_served else state,
        what=first.what if is_served else join_sentences(what, first.what),
        # Beside a threat, “the only member is healthy” would contradict it.
        why=join_sentences(what, why) if is_served and len(members) > 1 else why,
        do=join_sentences(first.do, do),
        code=first.code.value,
        commands=first.commands,
        notes=notes,
    )


def describe_cut_off(hosts: str) -> Text:
    return say(
        "The panel cannot reach {hosts}, so it cannot tell whether the cluster serves.",
        hosts=hosts,
    )


def _cut_off_summary(
    members: Sequence[MemberHealth], issues: Sequence[HealthIssue]
) -> HealthSummary:
    what = _describe_group(_NO_DISK, [m for m in members if m.lacks_disk])
    if silent := [member for member in members if not member.lacks_disk]:
        what = join_sentences(what, describe_cut_off(_format_hosts(silent)))
    return HealthSummary(
        state=ClusterState.UNKNOWN,
        what=what,
        do=_unreachable_advice(members, members),
        code=HOST_UNREACHABLE,
        notes=tuple(issues),
    )


def _may_have_quorum(members: Sequence[MemberHealth]) -> bool:
    """Return whether a quorum serves if the members out of the panel's reach do."""
    possible = sum(member.serves or member.may_be_serving for member in members)
    return possible >= quorum(len(members))


def _has_quorum(members: Sequence[MemberHealth]) -> bool:
    """Return whether a quorum serves, which one linearizable read proves."""
    return any(member.serves for member in members)


def _quorum_state(members: Sequence[MemberHealth]) -> tuple[ClusterState, Text]:
    size, serving = len(members), sum(member.serves for member in members)
    if serving >= quorum(size):
        state = ClusterState.HEALTHY if serving == size else ClusterState.DEGRADED
        return state, describe_fault_tolerance(serving, size)
    if _has_quorum(members):
        return ClusterState.DEGRADED, say(
            "The cluster has a quorum, which includes members that the panel cannot "
            "reach: reads succeed on {names}.",
            names=", ".join(member.name for member in members if member.serves),
        )
    # If no member answers, the quorum is unknown, unless a foreign process has a port.
    if all(
        m.status == MemberStatus.UNREACHABLE and not m.is_port_taken for m in members
    ):
        what = say("None of the {size} members answers the panel.", size=size)
        if size == 1:
            what = say("The only member does not answer the panel.")
        return ClusterState.UNREACHABLE, what
    not_serving = {
        m.name: MemberStatus.UNSTARTED if m.is_port_taken else m.status
        for m in members
        if not m.serves
    }
    return ClusterState.NO_QUORUM, describe_lost_quorum(not_serving)


def _describe_down_members(down: Sequence[MemberHealth]) -> Text:
    unreachable = [m for m in down if m.cause == HOST_UNREACHABLE and not m.lacks_disk]
    connected = [m for m in down if m.cause == PANEL_CUT_OFF]
    return join_sentences(
        _describe_not_serving([m for m in down if not m.may_be_serving]),
        _describe_group(_NO_DISK, [m for m in down if m.lacks_disk]),
        _describe_group(_OUT_OF_REACH, unreachable),
        _describe_group(_CUT_OFF, connected),
    )


def _describe_group(message: Text, members: Sequence[MemberHealth]) -> Text:
    """Fill in the members' names and hosts, or return nothing if there are none."""
    names = ", ".join(member.name for member in members)
    values = {"names": names, "hosts": _format_hosts(members)}
    return Text(message.template, values) if members else NOTHING


def _format_hosts(members: Sequence[MemberHealth]) -> str:
    return ", ".join(dict.fromkeys(member.host for member in members))


def _describe_not_serving(down: Sequence[MemberHealth]) -> Text:
    if not down:
        return NOTHING
    named = [say("{name} ({how})", name=m.name, how=_status_label(m)) for m in down]
    return say_count(
        len(down),
        "{count} member is not serving: {statuses}.",
        "{count} members are not serving: {statuses}.",
        statuses=reduce(
            lambda a, b: say("{first}, {second}", first=a, second=b), named
        ),
    )


def _status_label(member: MemberHealth) -> Text:
    if member.is_port_taken:
        return say("its port is in use")
    if member.lacks_address:
        return say("its host no longer has its address")
    if label := _CAUSE_LABELS.get(member.cause) or _STATUS_LABELS.get(member.status):
        return label
    if member.error in READ_TIMEOUTS:
        return say("reads time out")
    return quote(member.error) if member.error else say("not serving")


def _recovery_advice(
    members: Sequence[MemberHealth],
    down: Sequence[MemberHealth],
    voters: int,
    *,
    restarts: bool,
) -> Text:
    """Return advice that promises only what the panel will actually do."""
    statuses = {member.status for member in down if not member.is_port_taken}
    if not statuses:
        return NOTHING  # a taken port is reported as a separate issue
    is_out_of_reach = statuses == {MemberStatus.UNREACHABLE}
    advice = _diagnosed_advice(down)
    serving = sum(member.serves for member in members)
    if replacement := _replacement_advice(members, down):
        advice = replacement
    elif all(member.is_stopped for member in down):
        advice = say(
            "The panel does not restart members that a user stopped. Start them when "
            "ready."
        )
    elif MemberStatus.UNSTARTED in statuses:
        advice = (
            say(
                "The panel restarts stopped members whose data is intact, at most "
                "three times in ten minutes."
            )
            if restarts
            else say("Automatic repair is paused: start the stopped members yourself.")
        )
    elif unreachable := [member for member in down if member.may_be_serving]:
        advice = _unreachable_advice(members, unreachable)
    elif is_out_of_reach and not serving:
        advice = say("Check the hosts first, then the members' last log lines.")
    has_quorum = _may_have_quorum(members) or _has_quorum(members)
    if has_quorum or (is_out_of_reach and not serving):
        return advice
    return join_sentences(_describe_blocked_writes(quorum(voters)), advice)


def _replacement_advice(
    members: Sequence[MemberHealth], down: Sequence[MemberHealth]
) -> Text:
    """Return the advice for members that no start can bring back, if there are any."""
    if lost := [m.name for m in down if is_lost(m.status, m.cause)]:
        serving = sum(member.serves for member in members)
        remedy = choose_data_loss_remedy(
            voters=len(members), serving=serving, lost=len(lost)
        )
        return data_loss_advice(remedy, ", ".join(lost))
    if renumbered := find_renumbered(members):
        return changed_address_advice(renumbered, has_quorum=_has_quorum(members))
    return NOTHING


def find_renumbered(members: Sequence[MemberHealth]) -> list[str]:
    """Return the members with a changed address, unless others must return first."""
    names = [member.name for member in members if member.cause == ADDRESS_CHANGED]
    are_needed = len(members) - len(names) < quorum(len(members))
    return names if are_needed or _has_quorum(members) else []


def _describe_blocked_writes(needed: int) -> Text:
    if needed == 1:
        return say("Writes are blocked until it serves again.")
    return say("Writes are blocked until {needed} members serve again.", needed=needed)


def _unreachable_advice(
    members: Sequence[MemberHealth], unreachable: Sequence[MemberHealth]
) -> Text:
    if known := next((m for m in unreachable if m.is_host_new or m.lacks_disk), None):
        return known.advice
    hosts = _format_hosts(unreachable)
    serving = sum(member.serves for member in members)
    is_connected = all(member.cause == PANEL_CUT_OFF for member in unreachable)
    if is_connected or (_has_quorum(members) and serving < quorum(len(members))):
        return say("Check the panel's connection to {hosts}.", hosts=hosts)
    if _has_quorum(members):
        return say(
            "Wait for {hosts} to return: the panel replaces nothing by itself. If a "
            "host is gone for good, replace its member on another host.",
            hosts=hosts,
        )
    return say(
        "Check {hosts}: members that are only cut off from the panel may still serve "
        "clients. Recover the cluster only if these hosts are gone for good.",
        hosts=hosts,
    )


def _diagnosed_advice(down: Sequence[MemberHealth]) -> Text:
    if frozen := [member.name for member in down if member.cause == FROZEN]:
        return say("Restart {names}.", names=", ".join(frozen))
    known = (
        member.advice for member in down if member.advice and not member.is_port_taken
    )
    return next(known, say("Check the member's last log lines."))
