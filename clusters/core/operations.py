"""What can be done to a cluster: one row for each kind of operation.

A new kind is a value of `clusters.models.operation.Kind`, a row here and a planner.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any

from clusters.core.health import ClusterState
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan
from clusters.core.plan.data_back import data_as_before, plan_data_back
from clusters.core.plan.membership import (
    about,
    aligned,
    plan_align,
    plan_change,
    plan_lead,
    plan_restart,
    plan_start,
    plan_stop,
    plan_way_back,
    with_stopped,
    with_way_back,
)
from clusters.core.plan.old_data import plan_clean_up, with_old_data_of
from clusters.core.plan.planner import plan_create, plan_removal, plan_repair
from clusters.core.plan.recovering import plan_recovery, recovered
from clusters.core.plan.renewing import (
    as_before,
    configured,
    one_as_before,
    plan_as_before,
    plan_configure,
)
from clusters.core.plan.replacing import plan_replace, with_replacement
from clusters.core.plan.restoring import (
    plan_proof,
    plan_restore,
    restored,
    with_revision_choice,
    with_snapshot,
)
from clusters.core.plan.snapshots import plan_snapshot, with_copy_first
from clusters.core.plan.space import (
    plan_clear_alarms,
    plan_compact,
    plan_defragment,
    plan_free_space,
)
from clusters.core.plan.turns import Course, Turn
from clusters.core.plan.upgrading import (
    plan_downgrade,
    plan_no_downgrade,
    plan_upgrade,
    upgraded,
)
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, say


class Right(StrEnum):
    """What a user must be allowed to do with clusters, in Django's words."""

    ADD = "add"
    CHANGE = "change"
    DELETE = "delete"


def as_it_is(spec: ClusterSpec, _request: Mapping[str, Any]) -> ClusterSpec:
    """The target of an operation that changes no definition."""
    return spec


@dataclass(frozen=True, kw_only=True, slots=True)
class WayBack:
    """How what is half done is taken back.

    `target` makes the definition for it: from that of now, from the planned one, and
    from the members that were stopped, the last one first. `cancelled_advice` is said after a
    cancel; `failed_advice` advises when the way back fails, too. `turn_target` makes the definition for
    the turn of one member, where they can be taken back one by one.
    """

    planner: Callable[[ClusterSpec, ObservedCluster], Plan]
    target: Callable[[ClusterSpec, ClusterSpec, Collection[str]], ClusterSpec]
    cancelled_advice: Text
    failed_advice: Text
    turn_target: Callable[[ClusterSpec, ClusterSpec, Turn], ClusterSpec] | None = None


_MEMBERS_BACK = WayBack(
    planner=plan_way_back,
    target=with_way_back,
    cancelled_advice=say("New members that had not finished joining were removed."),
    failed_advice=say("Fix the cause, then resize the cluster again."),
)
_OPTIONS_BACK = WayBack(
    planner=plan_as_before,
    target=as_before,
    cancelled_advice=say("All members were rolled back to their previous options."),
    failed_advice=say("Fix the cause, then change the options again."),
    turn_target=one_as_before,
)
_DATA_BACK = WayBack(
    planner=plan_data_back,
    target=data_as_before,
    cancelled_advice=say("The cluster has its previous data."),
    failed_advice=say("Fix the cause, then restore it again."),
)
_VERSION_BACK = WayBack(
    planner=plan_as_before,
    target=as_before,
    cancelled_advice=say("All members were rolled back to their previous version."),
    failed_advice=say("Fix the cause, then try again."),
    turn_target=one_as_before,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class OperationRules:
    """How operations of one kind are planned, treated and shown."""

    planner: Callable[[ClusterSpec, ObservedCluster], Plan]
    # The definition that it leads to, from the present one and the request.
    target: Callable[[ClusterSpec, Mapping[str, Any]], ClusterSpec] = as_it_is
    # From the frozen plan to a failure; a rollback has a limit of its own.
    deadline_minutes: int
    permission: Right
    title: Callable[[str], Text]
    watch_label: Text
    # What its success is called; without it, the engine says what came of it.
    success: Text = NOTHING
    # What the cluster is called meanwhile, in place of what was last observed.
    state: ClusterState | None = None
    state_message: Text = NOTHING

    # It makes the cluster: members may be registering, and what a failed or cancelled
    # one has made is removed, unless it may hold data by then.
    rolls_back: bool = False
    # It changes a cluster that serves: one that fails or is cancelled half-way is taken
    # back like this.
    rollback: WayBack | None = None
    # It takes the cluster away; a step may wait long for an engine that is gone.
    removes: bool = False
    # Members have formed the cluster before, so each has data that it must not lose.
    has_data: bool = False
    can_cancel_once_begun: bool = True
    # It changes one member after the other, and can be paused in between. This says how
    # far it is then.
    progress_message: Text = NOTHING
    # One that the panel began by itself ends at once when a user wants another one.
    is_preemptible: bool = False
    # Members are observed by the operation alone.
    pauses_health_checks: bool = True

    def describe_progress(self, course: Course) -> Text:
        """In what state the cluster is meanwhile."""
        done, total = len(course.changed), len(course.members)
        return replace(self.progress_message, params={"done": done, "total": total})


OPERATIONS: dict[str, OperationRules] = {
    "create": OperationRules(
        planner=plan_create,
        target=with_revision_choice,
        deadline_minutes=45,  # a pull over a slow line is the most of it
        permission=Right.ADD,
        title=lambda name: say("Create {name}", name=name),
        watch_label=say("Watch the create"),
        success=say("All members are serving."),
        state=ClusterState.CREATING,
        state_message=say("The cluster is being created."),
        rolls_back=True,
    ),
    "delete": OperationRules(
        planner=plan_removal,
        target=with_copy_first,
        deadline_minutes=30,
        permission=Right.DELETE,
        title=lambda name: say("Delete {name}", name=name),
        watch_label=say("Watch the delete"),
        success=say("Done."),
        state=ClusterState.DELETING,
        state_message=say("The cluster is being deleted."),
        removes=True,
        can_cancel_once_begun=False,
    ),
    "repair": OperationRules(
        planner=plan_repair,
        deadline_minutes=10,
        permission=Right.CHANGE,
        title=lambda name: say("Repair {name}", name=name),
        watch_label=say("Watch the repair"),
        has_data=True,
        is_preemptible=True,
        pauses_health_checks=False,
    ),
    "replace": OperationRules(
        planner=plan_replace,
        target=with_replacement,
        deadline_minutes=60,  # most of it is the copy of a large database
        permission=Right.CHANGE,
        title=lambda name: say("Replace a member of {name}", name=name),
        watch_label=say("Watch the replacement"),
        success=say("The new member is serving."),
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "add": OperationRules(
        planner=plan_change,
        target=about,
        deadline_minutes=60,
        permission=Right.CHANGE,
        title=lambda name: say("Add a member to {name}", name=name),
        watch_label=say("Watch the new member join"),
        success=say("The new member is serving."),
        rollback=_MEMBERS_BACK,
        pauses_health_checks=False,
    ),
    "remove": OperationRules(
        planner=plan_change,
        target=about,
        deadline_minutes=10,
        permission=Right.CHANGE,
        title=lambda name: say("Remove a member of {name}", name=name),
        watch_label=say("Watch the removal"),
        success=say("The member was removed. Its data is kept for a day."),
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "resize": OperationRules(
        planner=plan_change,
        target=about,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Resize {name}", name=name),
        watch_label=say("Watch the resize"),
        success=say("The cluster has its new size."),
        rollback=_MEMBERS_BACK,
        progress_message=say("Members that have joined or left: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "align": OperationRules(
        planner=plan_align,
        target=aligned,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Sync the members of {name}", name=name),
        watch_label=say("Watch the member sync"),
        success=say("etcd's member list matches the configuration."),
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "lead": OperationRules(
        planner=plan_lead,
        target=about,
        deadline_minutes=2,
        permission=Right.CHANGE,
        title=lambda name: say("Move the leader of {name}", name=name),
        watch_label=say("Watch the leader move"),
        success=say("The member is now the leader."),
        pauses_health_checks=False,
    ),
    "stop": OperationRules(
        planner=plan_stop,
        target=with_stopped,
        deadline_minutes=5,
        permission=Right.CHANGE,
        title=lambda name: say("Stop a member of {name}", name=name),
        watch_label=say("Watch the member stop"),
        success=say("The member is stopped. The panel will not restart it."),
        has_data=True,
        pauses_health_checks=False,
    ),
    "start": OperationRules(
        planner=plan_start,
        target=about,
        deadline_minutes=10,
        permission=Right.CHANGE,
        title=lambda name: say("Start a member of {name}", name=name),
        watch_label=say("Watch the member start"),
        success=say("The member is serving."),
        has_data=True,
        pauses_health_checks=False,
    ),
    "restart": OperationRules(
        planner=plan_restart,
        target=about,
        deadline_minutes=10,
        permission=Right.CHANGE,
        title=lambda name: say("Restart members of {name}", name=name),
        watch_label=say("Watch the restart"),
        success=say("All restarted members are serving again."),
        has_data=True,
        can_cancel_once_begun=False,
        progress_message=say("Restarted members: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "configure": OperationRules(
        planner=plan_configure,
        target=configured,
        deadline_minutes=60,
        permission=Right.CHANGE,
        title=lambda name: say("Change the options of {name}", name=name),
        watch_label=say("Watch the members restart"),
        success=say("All members have the new options."),
        has_data=True,
        rollback=_OPTIONS_BACK,
        progress_message=say("Members with the new options: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "upgrade": OperationRules(
        planner=plan_upgrade,
        target=upgraded,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Upgrade {name}", name=name),
        watch_label=say("Watch the upgrade"),
        success=say("All members run the new version."),
        has_data=True,
        rollback=_VERSION_BACK,
        progress_message=say("Members on the new version: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "downgrade": OperationRules(
        planner=plan_downgrade,
        target=upgraded,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Downgrade {name}", name=name),
        watch_label=say("Watch the downgrade"),
        success=say("All members run the older version."),
        has_data=True,
        rollback=replace(_VERSION_BACK, planner=plan_no_downgrade),
        progress_message=say("Members on the older version: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "compact": OperationRules(
        planner=plan_compact,
        target=about,
        deadline_minutes=10,
        permission=Right.CHANGE,
        title=lambda name: say("Compact {name}", name=name),
        watch_label=say("Watch the compaction"),
        success=say("Old revisions were compacted."),
        pauses_health_checks=False,
    ),
    "defragment": OperationRules(
        planner=plan_defragment,
        target=about,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Defragment {name}", name=name),
        watch_label=say("Watch the defragmentation"),
        success=say("All members are defragmented."),
        progress_message=say("Defragmented members: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "clear_alarms": OperationRules(
        planner=plan_clear_alarms,
        target=about,
        deadline_minutes=5,
        permission=Right.CHANGE,
        title=lambda name: say("Clear the alarms of {name}", name=name),
        watch_label=say("Watch the alarms being cleared"),
        success=say("The cluster accepts writes again."),
        pauses_health_checks=False,
    ),
    "free_space": OperationRules(
        planner=plan_free_space,
        target=about,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Compact and defragment {name}", name=name),
        watch_label=say("Watch the compaction and defragmentation"),
        success=say("The database is compacted and defragmented, and accepts writes."),
        progress_message=say("Defragmented members: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "clean_up": OperationRules(
        planner=plan_clean_up,
        target=with_old_data_of,
        deadline_minutes=10,
        permission=Right.CHANGE,
        title=lambda name: say("Remove old data of {name}", name=name),
        watch_label=say("Watch the clean-up"),
        success=say("The old data is removed."),
        is_preemptible=True,
        pauses_health_checks=False,
    ),
    "snapshot": OperationRules(
        planner=plan_snapshot,
        deadline_minutes=60,
        permission=Right.CHANGE,
        title=lambda name: say("Take a snapshot of {name}", name=name),
        watch_label=say("Watch the snapshot"),
        success=say("The snapshot is complete."),
        is_preemptible=True,
        pauses_health_checks=False,
    ),
    "prove": OperationRules(
        planner=plan_proof,
        target=with_snapshot,
        deadline_minutes=60,
        permission=Right.CHANGE,
        title=lambda name: say("Verify a snapshot of {name}", name=name),
        watch_label=say("Watch the verification"),
        success=say("The snapshot can be restored."),
        is_preemptible=True,
        pauses_health_checks=False,
    ),
    "restore": OperationRules(
        planner=plan_restore,
        target=restored,
        deadline_minutes=120,
        permission=Right.CHANGE,
        title=lambda name: say("Restore {name}", name=name),
        watch_label=say("Watch the restore"),
        success=say("The cluster serves the restored data."),
        has_data=True,
        rollback=_DATA_BACK,
    ),
    "recover": OperationRules(
        planner=plan_recovery,
        target=recovered,
        deadline_minutes=180,
        permission=Right.CHANGE,
        title=lambda name: say("Recover {name}", name=name),
        watch_label=say("Watch the recovery"),
        success=say("The cluster is recovered and accepts writes."),
        has_data=True,
        rollback=_DATA_BACK,
    ),
}


def kinds(rule: Callable[[OperationRules], bool]) -> tuple[str, ...]:
    """The kinds of which a rule holds."""
    return tuple(kind for kind, rules in OPERATIONS.items() if rule(rules))
