"""What a person would best do next about a cluster.

Nothing is promised that the panel does not do.
"""

from dataclasses import replace

from clusters.core.act import Act, Offer, Situation
from clusters.core.alarms import SPACE_CODES
from clusters.core.concern import Code
from clusters.core.health import ClusterState
from clusters.core.lost import GOING
from clusters.core.member_acts import (
    act_for_members,
    replace_act,
    save_snapshot,
    who_listens,
)
from clusters.core.operations import OPERATIONS
from clusters.core.text import Text, say

_FINE = frozenset({ClusterState.HEALTHY, ClusterState.UNKNOWN})


def next_act(now: Situation) -> Act | None:
    """One act; None when there is nothing to do, or nothing is known."""
    if now.is_held:
        does = say(
            "Paused: {title}. No other operation can start until you resume or roll "
            "back.",
            title=OPERATIONS[now.running].title(now.spec.name),
        )
        return Act(offer=Offer.WATCH, words=say("Resume or roll back"), does=does)
    if now.running:
        return Act(offer=Offer.WATCH, words=OPERATIONS[now.running].watch_label)
    if now.state in _FINE:
        return None
    return _remedy(now)


def _remedy(now: Situation) -> Act | None:
    if now.code == Code.DEFINITION_OUTDATED:
        return Act(offer=Offer.ADOPT, words=say("Review the differences"))
    if now.unfinished == "delete":
        does = say("Removes the cluster's remaining resources and their data.")
        return Act(offer=Offer.RETRY, words=say("Retry the delete"), does=does)
    return _raise_quota(now) or _by_code(now) or act_for_members(now)


def _raise_quota(now: Situation) -> Act | None:
    if now.code not in SPACE_CODES or now.proposed_quota is None:
        return None
    return Act(
        offer=Offer.RAISE_QUOTA,
        words=say("Raise quota"),
        does=say("Restarts the members one at a time, then clears the alarm."),
        quota=now.proposed_quota,
    )


def _by_code(now: Situation) -> Act | None:
    """What the concern that leads the verdict asks for."""
    if now.code in {Code.OTHER_ID, Code.DATA_RESET} and now.can_accept:
        is_id = now.code == Code.OTHER_ID
        words = say("Accept the new cluster ID") if is_id else say("Accept the data")
        return Act(offer=Offer.ACCEPT, words=words)
    if now.code == Code.FOREIGN_PROCESS:
        taken = [voter for voter in now.voters if voter.cause == Code.FOREIGN_PROCESS]
        ports = [voter.spec.client_port for voter in taken]
        return who_listens(taken, ports) if taken else None
    if now.code in {Code.DIFFERS, Code.CORRUPT} and (
        member := now.corrupt_member or now.divergent_member
    ):
        return replace_act(member)
    if now.code == Code.DATA_REMOVED:
        emptied = next((voter for voter in now.voters if voter.cause == GOING), None)
        return save_snapshot(now, emptied) if emptied else None
    return _by_hand(now) if now.commands else None


def _by_hand(now: Situation) -> Act:
    """What etcdctl mends; a full database the panel mends as well."""
    typed = Act(offer=Offer.TYPE, words=_mending(now), commands=now.commands)
    if _is_alarm_alone(now) and not now.lacks_credentials:
        return replace(typed, offer=Offer.CLEAR_ALARMS)
    if now.code not in SPACE_CODES or now.lacks_credentials:
        return typed
    does = say("Compacts and defragments the database, then clears the alarm.")
    return replace(typed, offer=Offer.FREE_SPACE, does=does)


def _is_alarm_alone(now: Situation) -> bool:
    """The cause is gone, and only the alarm is left."""
    return all(command.endswith("disarm") for command in now.commands)


def _mending(now: Situation) -> Text:
    if _is_alarm_alone(now):
        return say("Clear the alarm")
    if now.code == Code.CORRUPT:
        return say("Compare the data of the members")
    return say("Compact and defragment the database")
