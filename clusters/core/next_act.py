"""What a person would best do next about a cluster.

Nothing is promised that the panel does not do.
"""

from dataclasses import replace

from clusters.core.act import ActionKind, ClusterSituation, RecommendedAction
from clusters.core.alarms import SPACE_CODES
from clusters.core.concern import IssueCode
from clusters.core.health import ClusterState
from clusters.core.lost import DATA_REMOVED
from clusters.core.member_acts import (
    recommend_for_members,
    recommend_port_check,
    recommend_replacement,
    recommend_snapshot,
)
from clusters.core.operations import OPERATIONS
from clusters.core.text import Text, say

_FINE = frozenset({ClusterState.HEALTHY, ClusterState.UNKNOWN})


def recommend_action(now: ClusterSituation) -> RecommendedAction | None:
    """One act; None when there is nothing to do, or nothing is known."""
    if now.is_held:
        does = say(
            "Paused: {title}. No other operation can start until you resume or roll "
            "back.",
            title=OPERATIONS[now.running].title(now.spec.name),
        )
        return RecommendedAction(
            offer=ActionKind.WATCH, words=say("Resume or roll back"), does=does
        )
    if now.running:
        return RecommendedAction(
            offer=ActionKind.WATCH, words=OPERATIONS[now.running].watch_label
        )
    if now.state in _FINE:
        return None
    return _remedy(now)


def _remedy(now: ClusterSituation) -> RecommendedAction | None:
    if now.code == IssueCode.DEFINITION_OUTDATED:
        return RecommendedAction(
            offer=ActionKind.ADOPT, words=say("Review the differences")
        )
    if now.unfinished == "delete":
        does = say("Removes the cluster's remaining resources and their data.")
        return RecommendedAction(
            offer=ActionKind.RETRY, words=say("Retry the delete"), does=does
        )
    return _raise_quota(now) or _for_main_issue(now) or recommend_for_members(now)


def _raise_quota(now: ClusterSituation) -> RecommendedAction | None:
    if now.code not in SPACE_CODES or now.proposed_quota is None:
        return None
    return RecommendedAction(
        offer=ActionKind.RAISE_QUOTA,
        words=say("Raise quota"),
        does=say("Restarts the members one at a time, then clears the alarm."),
        quota=now.proposed_quota,
    )


def _for_main_issue(now: ClusterSituation) -> RecommendedAction | None:
    """What the concern that leads the verdict asks for."""
    if now.code in {IssueCode.OTHER_ID, IssueCode.DATA_RESET} and now.can_accept:
        is_id = now.code == IssueCode.OTHER_ID
        words = say("Accept the new cluster ID") if is_id else say("Accept the data")
        return RecommendedAction(offer=ActionKind.ACCEPT, words=words)
    if now.code == IssueCode.FOREIGN_PROCESS:
        taken = [
            voter for voter in now.voters if voter.cause == IssueCode.FOREIGN_PROCESS
        ]
        ports = [voter.spec.client_port for voter in taken]
        return recommend_port_check(taken, ports) if taken else None
    if now.code in {IssueCode.DIFFERS, IssueCode.CORRUPT} and (
        member := now.corrupt_member or now.divergent_member
    ):
        return recommend_replacement(member)
    if now.code == IssueCode.DATA_REMOVED:
        emptied = next(
            (voter for voter in now.voters if voter.cause == DATA_REMOVED), None
        )
        return recommend_snapshot(now, emptied) if emptied else None
    return _for_commands(now) if now.commands else None


def _for_commands(now: ClusterSituation) -> RecommendedAction:
    """What etcdctl mends; a full database the panel mends as well."""
    typed = RecommendedAction(
        offer=ActionKind.TYPE, words=_command_label(now), commands=now.commands
    )
    if _only_alarm_remains(now) and not now.lacks_credentials:
        return replace(typed, offer=ActionKind.CLEAR_ALARMS)
    if now.code not in SPACE_CODES or now.lacks_credentials:
        return typed
    does = say("Compacts and defragments the database, then clears the alarm.")
    return replace(typed, offer=ActionKind.FREE_SPACE, does=does)


def _only_alarm_remains(now: ClusterSituation) -> bool:
    """The cause is gone, and only the alarm is left."""
    return all(command.endswith("disarm") for command in now.commands)


def _command_label(now: ClusterSituation) -> Text:
    if _only_alarm_remains(now):
        return say("Clear the alarm")
    if now.code == IssueCode.CORRUPT:
        return say("Compare the data of the members")
    return say("Compact and defragment the database")
