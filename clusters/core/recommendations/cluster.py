"""Choice of the recommended next step for a cluster.

The rules yield candidates, the mildest first. The first one that its guard accepts is
recommended, so the panel never advises a request that it would refuse.
"""

from collections.abc import Iterator
from dataclasses import replace

from clusters.core.advice.space_remedies import suggest_maintenance
from clusters.core.cluster_finding import RemedyKind
from clusters.core.etcd.topology import quorum
from clusters.core.health import lost_keys, unknown_cas
from clusters.core.health.addresses import ADDRESS_CHANGED
from clusters.core.health.alarms import SPACE_CODES
from clusters.core.health.divergence import COMPARE_FIRST
from clusters.core.health.issue import IssueCode
from clusters.core.health.lost_data import DATA_REMOVED
from clusters.core.health.status import FROZEN, ClusterState
from clusters.core.health.stopped import RUNS_OUTSIDE
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.recommendations.action import (
    ActionKind,
    ClusterSituation,
    Guard,
    RecommendedAction,
)
from clusters.core.recommendations.members import (
    member_candidates,
    recommend_replacement,
)
from clusters.core.recommendations.outside import (
    external_candidates,
    recommend_port_check,
    recommend_snapshot,
)
from clusters.core.recommendations.requests import (
    PANEL_ACTIONS,
    build_cancel_request,
    build_request,
)
from clusters.core.recommendations.space import space_candidates
from clusters.core.takeover import records
from clusters.core.text import NOTHING, Text, join_sentences, say

# These are recommended with the reason why the candidates before them were refused.
_LAST_RESORTS = {ActionKind.HOSTS, ActionKind.NO_WAY_OUT}


def recommend_action(
    situation: ClusterSituation, guard: Guard
) -> RecommendedAction | None:
    """Return the next step, or None if there is nothing to do or nothing is known."""
    if situation.is_held and _blocks_repair(situation):
        return RecommendedAction(
            offer=ActionKind.WATCH,
            words=say("Cancel the paused operation"),
            does=say("No member can be restarted or replaced while it is paused."),
            request=build_cancel_request(situation.operation),
        )
    if situation.is_held:
        does = say(
            "Paused: {title}. No other operation can start until you resume or roll "
            "back.",
            title=OPERATIONS[situation.running].title(situation.spec.name),
        )
        return RecommendedAction(
            offer=ActionKind.WATCH, words=say("Resume or roll back"), does=does
        )
    if situation.running:
        return RecommendedAction(
            offer=ActionKind.WATCH, words=OPERATIONS[situation.running].watch_label
        )
    if needs_action(situation.state, situation.code):
        return _first_accepted(_candidates(situation), situation, guard)
    return _first_accepted(space_candidates(situation), situation, guard)


def _blocks_repair(situation: ClusterSituation) -> bool:
    """Return whether a member is down in a way that resuming does not cure."""
    return situation.state != ClusterState.HEALTHY and any(
        voter.cause == FROZEN or voter.is_lost or voter.is_unreachable
        for voter in situation.down
    )


def _first_accepted(
    candidates: Iterator[RecommendedAction], situation: ClusterSituation, guard: Guard
) -> RecommendedAction | None:
    refusal = NOTHING
    for candidate in candidates:
        found = _with_requests(candidate, situation, guard)
        if isinstance(found, Text):
            refusal = found
        elif (found.offer in _LAST_RESORTS or found.remedy) and not found.fallback:
            return replace(found, does=join_sentences(refusal, found.does))
        else:
            return found
    return None


def _with_requests(
    action: RecommendedAction, situation: ClusterSituation, guard: Guard
) -> RecommendedAction | Text:
    """Add the requests of the offer and the fallback, or return why one is refused."""
    requests = {}
    for kind in (action.offer, action.fallback):
        if kind is not None and kind in PANEL_ACTIONS:
            checked = guard(kind, action)
            if checked.refusal:
                return checked.refusal
            requests[kind] = build_request(kind, action, situation, checked)
    return replace(
        action,
        request=requests.get(action.offer, action.request),
        fallback_request=requests.get(action.fallback) if action.fallback else None,
    )


def needs_action(state: str, code: str) -> bool:
    """Return whether a cluster is unhealthy, or unknown for a reason in `code`."""
    return (
        bool(code) if state == ClusterState.UNKNOWN else state != ClusterState.HEALTHY
    )


def _candidates(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    if situation.code == records.CODE:
        yield RecommendedAction(
            offer=ActionKind.NOTHING, words=say("Use the other panel")
        )
    if situation.code == lost_keys.CODE:
        yield RecommendedAction(
            offer=ActionKind.NOTHING, words=say("Restore the previous secret key")
        )
    yield from _for_other_membership(situation)
    if situation.unfinished == "delete":
        does = say("Removes the cluster's remaining resources and their data.")
        yield RecommendedAction(
            offer=ActionKind.RETRY, words=say("Retry the delete"), does=does
        )
    yield from _for_stopped_cluster(situation)
    if situation.code == unknown_cas.CODE:
        yield from _for_unknown_cas(situation)
    yield from external_candidates(situation)
    members = member_candidates(situation) if situation.spec.is_managed else iter(())
    # Freeing space needs every member.
    if situation.code in SPACE_CODES and any(v.status for v in situation.down):
        yield from members
    yield from _for_main_issue(situation)
    yield from members
    if situation.commands:
        yield _type_commands(situation)


def _for_other_membership(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    if situation.code == IssueCode.SPLIT:
        yield RecommendedAction(
            offer=ActionKind.RECOVER,
            words=say("Recover the cluster"),
            does=say(
                "Saves the data of each side, and recreates all members from one."
            ),
        )
        yield RecommendedAction(offer=ActionKind.HOSTS, words=say("Check the hosts"))
    if situation.is_outdated or situation.code == IssueCode.DEFINITION_OUTDATED:
        yield RecommendedAction(
            offer=ActionKind.ADOPT, words=say("Review the differences")
        )


def _for_stopped_cluster(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    if situation.code == RUNS_OUTSIDE and not situation.spec.capabilities.local:
        yield RecommendedAction(
            offer=ActionKind.DISCONNECT,
            words=say("Hand over the cluster"),
            commands=(f"etcdpanel cluster disconnect {situation.spec.name}",),
        )
    if situation.has_expired_ca:
        yield RecommendedAction(
            offer=ActionKind.REPLACE_CA, words=say("Replace the CAs")
        )
    if situation.spec.is_stopped and situation.code != RUNS_OUTSIDE:
        yield RecommendedAction(offer=ActionKind.START, words=say("Start the cluster"))


def _for_unknown_cas(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    can_bind = sum(voter.cause != ADDRESS_CHANGED for voter in situation.voters)
    if can_bind >= quorum(len(situation.voters)):
        yield RecommendedAction(
            offer=ActionKind.REPLACE_CA,
            words=say("Replace the CAs"),
            does=say(
                "All members restart, and every client needs a new certificate. "
                "Restoring a newer backup of the panel avoids that."
            ),
        )
    yield RecommendedAction(
        offer=ActionKind.NO_WAY_OUT,
        words=say("Restore a newer backup of the panel"),
        does=say("Without one, restore a snapshot as a new cluster."),
    )


def _recommend_acceptance(situation: ClusterSituation) -> RecommendedAction:
    if situation.code == IssueCode.OTHER_ID:
        words = say("Accept the new cluster ID")
        return RecommendedAction(offer=ActionKind.ACCEPT, words=words)
    restore = say("To restore a backup, choose it from “etcdpanel snapshot list”.")
    if snapshot := situation.snapshot_before_reset:
        restore = say(
            "To restore the last snapshot before the reset, run “{command}”.",
            command=f"etcdpanel cluster restore {snapshot} --in-place"
            if situation.spec.is_managed
            else f"etcdpanel cluster restore-commands {snapshot}",
        )
    return RecommendedAction(
        offer=ActionKind.ACCEPT,
        words=say("Restore a backup, or accept the data"),
        does=join_sentences(restore, say("To keep the current data, accept it.")),
    )


def _for_main_issue(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    """Yield the candidates for the main issue of the health summary."""
    code = situation.code
    if code in SPACE_CODES and situation.space and situation.space.size:
        yield from space_candidates(situation)
    elif code in {IssueCode.OTHER_ID, IssueCode.DATA_RESET} and situation.can_accept:
        yield _recommend_acceptance(situation)
    elif code == IssueCode.FOREIGN_PROCESS:
        if blocked := [voter for voter in situation.voters if voter.cause == code]:
            yield recommend_port_check(blocked, [v.spec.client_port for v in blocked])
    elif (
        code == IssueCode.CORRUPT
        and situation.spec.is_managed
        and situation.corrupt_member
        and not _only_alarm_remains(situation)
    ):
        yield replace(
            recommend_replacement(situation.corrupt_member), does=COMPARE_FIRST
        )
    elif code == IssueCode.DATA_REMOVED:
        yield from _for_removed_data(situation)
    elif situation.commands:
        yield _for_commands(situation)


def _for_removed_data(situation: ClusterSituation) -> Iterator[RecommendedAction]:
    for voter in situation.voters:
        if voter.cause == DATA_REMOVED:
            snapshot = recommend_snapshot(situation, voter)
            yield replace(snapshot, fallback=ActionKind.REPLACE)
            yield replace(snapshot, fallback=ActionKind.RECOVER)
            then = say(
                "Then upload the file (etcdpanel snapshot upload backup.db) and "
                "restore it in place."
            )
            yield replace(snapshot, does=join_sentences(snapshot.does, then))


def _type_commands(situation: ClusterSituation) -> RecommendedAction:
    return RecommendedAction(
        offer=ActionKind.TYPE,
        words=_command_label(situation),
        commands=situation.commands,
    )


def _for_commands(situation: ClusterSituation) -> RecommendedAction:
    """Recommend the issue's etcdctl commands, or the equivalent panel operation."""
    manual = _type_commands(situation)
    if situation.lacks_credentials or not _only_alarm_remains(situation):
        return manual
    if situation.is_read_only:
        hint = suggest_maintenance(situation.spec.name, RemedyKind.CLEAR_ALARMS)
        return replace(manual, does=hint)
    return replace(manual, offer=ActionKind.CLEAR_ALARMS)


def _only_alarm_remains(situation: ClusterSituation) -> bool:
    """Return whether the cause is gone and only the alarm must be disarmed."""
    if situation.code == IssueCode.CORRUPT:
        names = {member.name for member in situation.spec.members}
        return situation.corrupt_member not in {"", *names}
    space = situation.space if situation.code in SPACE_CODES else None
    return space is not None and space.has_only_alarm


def _command_label(situation: ClusterSituation) -> Text:
    if situation.code == IssueCode.PARTITION:
        return say("Check the network between the hosts")
    if _only_alarm_remains(situation):
        return say("Clear the alarm")
    if situation.code == IssueCode.CORRUPT:
        return say("Compare the data of the members")
    return say("Compact and defragment the database")
