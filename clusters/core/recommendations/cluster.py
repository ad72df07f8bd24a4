"""Choice of the recommended next step for a cluster.

A recommendation never promises something that the panel does not do.
"""

from dataclasses import replace

from clusters.core.health import lost_keys, unknown_cas
from clusters.core.health.alarms import SPACE_CODES
from clusters.core.health.issue import IssueCode
from clusters.core.health.lost_data import DATA_REMOVED
from clusters.core.health.status import ClusterState
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.recommendations.action import (
    ActionKind,
    ClusterSituation,
    RecommendedAction,
)
from clusters.core.recommendations.members import (
    recommend_for_members,
    recommend_port_check,
    recommend_replacement,
    recommend_snapshot,
)
from clusters.core.text import NOTHING, Text, say


def recommend_action(situation: ClusterSituation) -> RecommendedAction | None:
    """Return the next step, or None if there is nothing to do or nothing is known."""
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
    return _remedy(situation) if needs_action(situation.state, situation.code) else None


def needs_action(state: str, code: str) -> bool:
    """Return whether a cluster is unhealthy, or unknown for a reason in `code`."""
    return (
        bool(code) if state == ClusterState.UNKNOWN else state != ClusterState.HEALTHY
    )


def _remedy(situation: ClusterSituation) -> RecommendedAction | None:
    if situation.code == IssueCode.DEFINITION_OUTDATED:
        return RecommendedAction(
            offer=ActionKind.ADOPT, words=say("Review the differences")
        )
    if situation.unfinished == "delete":
        does = say("Removes the cluster's remaining resources and their data.")
        return RecommendedAction(
            offer=ActionKind.RETRY, words=say("Retry the delete"), does=does
        )
    if situation.code == lost_keys.CODE:
        return RecommendedAction(
            offer=ActionKind.NOTHING, words=say("Restore the previous secret key")
        )
    if situation.code == unknown_cas.CODE:
        return RecommendedAction(
            offer=ActionKind.NOTHING, words=say("Restore a newer backup of the panel")
        )
    found = _raise_quota(situation) or _for_main_issue(situation)
    has_hosts = situation.spec.is_managed
    return found or (recommend_for_members(situation) if has_hosts else None)


def _raise_quota(situation: ClusterSituation) -> RecommendedAction | None:
    if situation.code not in SPACE_CODES or situation.proposed_quota is None:
        return None
    return RecommendedAction(
        offer=ActionKind.RAISE_QUOTA,
        words=say("Raise quota"),
        does=say("Restarts the members one at a time, then clears the alarm."),
        quota=situation.proposed_quota,
    )


def _for_main_issue(situation: ClusterSituation) -> RecommendedAction | None:
    """Recommend an action for the main issue of the health summary."""
    if (
        situation.code in {IssueCode.OTHER_ID, IssueCode.DATA_RESET}
        and situation.can_accept
    ):
        is_id = situation.code == IssueCode.OTHER_ID
        label = say("Accept the new cluster ID") if is_id else say("Accept the data")
        return RecommendedAction(offer=ActionKind.ACCEPT, words=label)
    if situation.code == IssueCode.FOREIGN_PROCESS:
        blocked = [
            voter
            for voter in situation.voters
            if voter.cause == IssueCode.FOREIGN_PROCESS
        ]
        ports = [voter.spec.client_port for voter in blocked]
        return recommend_port_check(blocked, ports) if blocked else None
    if situation.code in {IssueCode.DIFFERS, IssueCode.CORRUPT} and (
        member := situation.corrupt_member or situation.divergent_member
    ):
        return recommend_replacement(member)
    if situation.code == IssueCode.DATA_REMOVED:
        emptied = next(
            (voter for voter in situation.voters if voter.cause == DATA_REMOVED), None
        )
        return recommend_snapshot(situation, emptied) if emptied else None
    return _for_commands(situation) if situation.commands else None


def _for_commands(situation: ClusterSituation) -> RecommendedAction:
    """Recommend the issue's etcdctl commands, or the equivalent panel operation."""
    manual = RecommendedAction(
        offer=ActionKind.TYPE,
        words=_command_label(situation),
        commands=situation.commands,
    )
    if situation.lacks_credentials:
        return manual
    if situation.is_read_only:
        return replace(manual, does=_maintenance_hint(situation))
    if _only_alarm_remains(situation):
        return replace(manual, offer=ActionKind.CLEAR_ALARMS)
    if situation.code not in SPACE_CODES:
        return manual
    does = say("Compacts and defragments the database, then clears the alarm.")
    return replace(manual, offer=ActionKind.FREE_SPACE, does=does)


def _maintenance_hint(situation: ClusterSituation) -> Text:
    """Name the commands with which the panel could do it on an external cluster."""
    is_alarm = _only_alarm_remains(situation)
    if not (is_alarm or situation.code in SPACE_CODES):
        return NOTHING
    return say(
        "The panel can do this once you allow maintenance: etcdpanel allow-maintenance "
        "{name}, then etcdpanel {command} {name}.",
        name=situation.spec.name,
        command="clear-alarms" if is_alarm else "free-space",
    )


def _only_alarm_remains(situation: ClusterSituation) -> bool:
    """Return whether the cause is gone and only the alarm must be disarmed."""
    return all(command.endswith("disarm") for command in situation.commands)


def _command_label(situation: ClusterSituation) -> Text:
    if situation.code == IssueCode.PARTITION:
        return say("Check the network between the hosts")
    if _only_alarm_remains(situation):
        return say("Clear the alarm")
    if situation.code == IssueCode.CORRUPT:
        return say("Compare the data of the members")
    return say("Compact and defragment the database")
