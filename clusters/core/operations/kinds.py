"""The table of operation kinds and their rules.

A new kind is a value of `clusters.models.operation.OperationKind`, a row here and a
planner. A variant is a row too, but is stored and reported as the kind that it was
released as.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from enum import Enum, StrEnum, auto
from typing import Any

from clusters.core.backups.drill import DRILL
from clusters.core.health.status import ClusterState
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan
from clusters.core.plan.authentication import with_authentication
from clusters.core.plan.bind_address import (
    bind_rollback_target,
    plan_bind_address,
    plan_bind_rollback,
    with_next_bind_address,
)
from clusters.core.plan.drill import plan_drill
from clusters.core.plan.external import plan_connect, plan_disconnect, plan_hand_over
from clusters.core.plan.lifecycle import plan_create, plan_removal, plan_repair
from clusters.core.plan.membership import (
    membership_rollback_target,
    plan_align,
    plan_membership_change,
    plan_membership_rollback,
    plan_move_leader,
    plan_restart,
    plan_start,
    plan_stop,
    with_alignment,
    with_stopped,
    with_target_members,
)
from clusters.core.plan.migration import (
    plan_cut_over,
    plan_proof,
    plan_rehearsal,
    with_cut_over,
    with_source_snapshot,
)
from clusters.core.plan.move import (
    move_rollback_target,
    plan_move,
    plan_move_rollback,
    with_moves,
)
from clusters.core.plan.old_data import plan_clean_up, with_old_data_of
from clusters.core.plan.recover import plan_recovery, with_recovery
from clusters.core.plan.recreate import (
    plan_configure,
    plan_recreate_rollback,
    recreate_rollback_target,
    turn_rollback_target,
    with_new_settings,
)
from clusters.core.plan.replace import plan_replace, with_replacement
from clusters.core.plan.restore import (
    plan_point_in_time,
    plan_restore,
    plan_verification,
    with_restore,
    with_revision_choice,
    with_snapshot,
)
from clusters.core.plan.restore_keys import plan_key_import, plan_key_restore
from clusters.core.plan.restore_rollback import (
    plan_restore_rollback,
    restore_rollback_target,
)
from clusters.core.plan.snapshots import plan_snapshot, with_safety_snapshot
from clusters.core.plan.space import (
    plan_clear_alarms,
    plan_compact,
    plan_defragment,
    plan_fix_space,
    plan_free_space,
    with_space_options,
)
from clusters.core.plan.stop_start import plan_cluster_start, plan_cluster_stop
from clusters.core.plan.tls import (
    plan_ca_replacement,
    plan_tls_change,
    plan_tls_rollback,
    tls_rollback_target,
    with_tls_rounds,
)
from clusters.core.plan.turns import RolloutProgress, Turn
from clusters.core.plan.upgrade import (
    plan_downgrade,
    plan_downgrade_rollback,
    plan_upgrade,
    with_requested_version,
)
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text, say


class ClusterPermission(StrEnum):
    """The Django permission on clusters that an operation requires."""

    ADD = "add"
    CHANGE = "change"
    DELETE = "delete"


class ExternalUse(Enum):
    """Whether an action applies to an external cluster."""

    NEVER = auto()
    # It writes through the client port, so the user must have allowed maintenance.
    MAINTENANCE = auto()
    # It writes keys, which the user must have allowed.
    KEY_WRITES = auto()
    # It changes nothing in the cluster.
    ALWAYS = auto()


def unchanged_spec(spec: ClusterSpec, _request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition as is, for operations that do not change it."""
    return spec


@dataclass(frozen=True, kw_only=True, slots=True)
class RollbackRules:
    """Rules for rolling back a partly applied change.

    `target` builds the definition to roll back to from the current one, the planned one
    and the stopped members, latest first. `turn_target` does so for a single member's
    turn, if turns can be undone one by one. `cancelled_advice` is shown after a cancel.
    """

    planner: Callable[[ClusterSpec, ObservedCluster], Plan]
    target: Callable[[ClusterSpec, ClusterSpec, Collection[str]], ClusterSpec]
    cancelled_advice: Text
    turn_target: Callable[[ClusterSpec, ClusterSpec, Turn], ClusterSpec] | None = None


_MEMBERSHIP_ROLLBACK = RollbackRules(
    planner=plan_membership_rollback,
    target=membership_rollback_target,
    cancelled_advice=say("New members that had not finished joining were removed."),
)
_MOVE_ROLLBACK = RollbackRules(
    planner=plan_move_rollback,
    target=move_rollback_target,
    cancelled_advice=say(
        "Members that had already moved stay on their new hosts. The other new members "
        "were removed."
    ),
)
_OPTIONS_ROLLBACK = RollbackRules(
    planner=plan_recreate_rollback,
    target=recreate_rollback_target,
    cancelled_advice=say("All members were rolled back to their previous options."),
    turn_target=turn_rollback_target,
)
_RESTORE_ROLLBACK = RollbackRules(
    planner=plan_restore_rollback,
    target=restore_rollback_target,
    cancelled_advice=say("The cluster has its previous data."),
)
_VERSION_ROLLBACK = RollbackRules(
    planner=plan_recreate_rollback,
    target=recreate_rollback_target,
    cancelled_advice=say("All members were rolled back to their previous version."),
    turn_target=turn_rollback_target,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class OperationRules:
    """Rules for planning, running and displaying one kind of operation."""

    planner: Callable[[ClusterSpec, ObservedCluster], Plan]
    # Builds the target definition from the current one and the request.
    target: Callable[[ClusterSpec, Mapping[str, Any]], ClusterSpec] = unchanged_spec
    # Counted from when the plan is frozen; a rollback has its own limit. It interrupts
    # a running step, so it must exceed the timeout of each step that the plan can have.
    deadline_minutes: int
    permission: ClusterPermission
    title: Callable[[str], Text]
    watch_label: Text
    # The action in the audit log, if it is not `cluster.KIND`.
    audit_action: str = ""
    # The success message; if empty, the engine describes the result.
    success: Text = NOTHING
    # The cluster state to show while it runs, instead of the observed one.
    state: ClusterState | None = None
    state_message: Text = NOTHING

    # Members may then be registering, and after a failure or cancel the cluster's
    # resources are removed unless they may hold data.
    creates_cluster: bool = False
    # For changes to a running cluster: how to undo a failed or cancelled one.
    rollback: RollbackRules | None = None
    # The operation deletes the cluster; a step may wait a long time for an unreachable
    # engine.
    removes: bool = False
    # The cluster has already formed, so each member has data that must not be lost.
    has_data: bool = False
    # Its members may start from a snapshot, with the state that etcd keeps in it.
    restores_snapshot: bool = False
    # It starts all members together, so each is started again if a reboot ends it.
    starts_all: bool = False
    # It writes or replaces a running cluster's keys, which are counted afterwards.
    changes_keys: bool = False
    can_cancel_once_begun: bool = True
    # It only reads: the panel starts it automatically, and it blocks nothing else.
    is_read_only: bool = False
    # It may stop a member or cause an election, so alerts allow for a short outage.
    is_disruptive: bool = True
    # Set if it changes one member at a time and can be paused in between.
    progress_message: Text = NOTHING
    # If the panel started it, it ends at once when a user requests another operation.
    is_preemptible: bool = False
    # Periodic health checks skip the cluster while it runs.
    pauses_health_checks: bool = True
    # A kind is refused for external clusters unless it opts in here.
    on_external: ExternalUse = ExternalUse.NEVER
    # What to do instead, if it is refused for them.
    external_advice: Text = NOTHING
    # The kind of a variant.
    variant_of: str = ""

    def describe_progress(self, progress: RolloutProgress) -> Text:
        """Describe how many members have been changed so far."""
        done, total = len(progress.changed), len(progress.members)
        return replace(self.progress_message, params={"done": done, "total": total})


def _tls_stage(title: Callable[[str], Text], success: Text) -> OperationRules:
    """Return the rules for a rolling stage of enabling TLS or of a CA rotation."""
    return OperationRules(
        planner=plan_tls_change,
        target=with_tls_rounds,
        deadline_minutes=60,
        permission=ClusterPermission.CHANGE,
        title=title,
        watch_label=say("Watch the members restart"),
        success=success,
        has_data=True,
        rollback=RollbackRules(
            planner=plan_tls_rollback,
            target=tls_rollback_target,
            cancelled_advice=say(
                "Members were rolled back to the last TLS settings that they all had."
            ),
        ),
        progress_message=say("Members with the new TLS settings: {done} of {total}."),
        pauses_health_checks=False,
    )


OPERATIONS: dict[str, OperationRules] = {
    "create": OperationRules(
        planner=plan_create,
        target=lambda spec, request: with_authentication(
            with_revision_choice(spec, request), request
        ),
        deadline_minutes=120,  # for a slow image pull, and restoring a snapshot
        permission=ClusterPermission.ADD,
        title=lambda name: say("Create {name}", name=name),
        watch_label=say("Watch the create"),
        success=say("All members are serving."),
        state=ClusterState.CREATING,
        state_message=say("The cluster is being created."),
        creates_cluster=True,
        restores_snapshot=True,
    ),
    "delete": OperationRules(
        planner=plan_removal,
        target=with_safety_snapshot,
        deadline_minutes=90,  # for a final snapshot
        permission=ClusterPermission.DELETE,
        title=lambda name: say("Delete {name}", name=name),
        watch_label=say("Watch the delete"),
        state=ClusterState.DELETING,
        state_message=say("The cluster is being deleted."),
        removes=True,
        can_cancel_once_begun=False,
        on_external=ExternalUse.ALWAYS,
    ),
    "connect": OperationRules(
        planner=plan_connect,
        deadline_minutes=5,
        permission=ClusterPermission.ADD,
        title=lambda name: say("Add the existing cluster {name}", name=name),
        watch_label=say("Watch the connection check"),
        success=say("The cluster is connected."),
        state=ClusterState.UNKNOWN,
        state_message=say("The cluster is being connected."),
        on_external=ExternalUse.ALWAYS,
    ),
    "disconnect": OperationRules(
        planner=plan_disconnect,
        target=with_safety_snapshot,
        deadline_minutes=90,  # for a final snapshot
        permission=ClusterPermission.DELETE,
        title=lambda name: say("Disconnect {name}", name=name),
        watch_label=say("Watch the disconnect"),
        success=say("The cluster was not changed, and its snapshots are kept."),
        on_external=ExternalUse.ALWAYS,
        removes=True,
        can_cancel_once_begun=False,
    ),
    "repair": OperationRules(
        planner=plan_repair,
        deadline_minutes=60,  # for an image pull, or a learner that catches up
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Repair {name}", name=name),
        watch_label=say("Watch the repair"),
        has_data=True,
        is_preemptible=True,
        pauses_health_checks=False,
        is_disruptive=False,  # the member was down already, so alerts must fire
    ),
    "replace": OperationRules(
        planner=plan_replace,
        target=with_replacement,
        deadline_minutes=90,  # mostly for copying a large database
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Replace a member of {name}", name=name),
        watch_label=say("Watch the replacement"),
        audit_action="member.replace",
        success=say("The new member is serving."),
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "add": OperationRules(
        planner=plan_membership_change,
        target=with_target_members,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Add a member to {name}", name=name),
        watch_label=say("Watch the new member join"),
        audit_action="member.add",
        success=say("The new member is serving."),
        rollback=_MEMBERSHIP_ROLLBACK,
        pauses_health_checks=False,
    ),
    "remove": OperationRules(
        planner=plan_membership_change,
        target=with_target_members,
        deadline_minutes=90,  # for the safety snapshot
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Remove a member of {name}", name=name),
        watch_label=say("Watch the removal"),
        audit_action="member.remove",
        success=say("The member was removed. Its data is kept for a day."),
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "resize": OperationRules(
        planner=plan_membership_change,
        target=with_target_members,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Resize {name}", name=name),
        watch_label=say("Watch the resize"),
        success=say("The cluster has its new size."),
        rollback=_MEMBERSHIP_ROLLBACK,
        progress_message=say("Members that have joined or left: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "move": OperationRules(
        planner=plan_move,
        target=with_moves,
        deadline_minutes=240,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Move members of {name}", name=name),
        watch_label=say("Watch the members move"),
        audit_action="member.move",
        success=say("The members serve on their new hosts."),
        has_data=True,
        rollback=_MOVE_ROLLBACK,
        progress_message=say(
            "Members that have joined, left or changed address: {done} of {total}."
        ),
        pauses_health_checks=False,
    ),
    "align": OperationRules(
        planner=plan_align,
        target=with_alignment,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Sync the members of {name}", name=name),
        watch_label=say("Watch the member sync"),
        audit_action="cluster.sync_members",
        success=say("etcd's member list matches the configuration."),
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "lead": OperationRules(
        planner=plan_move_leader,
        target=with_target_members,
        deadline_minutes=2,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Move the leader of {name}", name=name),
        watch_label=say("Watch the leader move"),
        audit_action="member.move_leader",
        success=say("The member is now the leader."),
        pauses_health_checks=False,
        on_external=ExternalUse.MAINTENANCE,
    ),
    "stop": OperationRules(
        planner=plan_stop,
        target=with_stopped,
        deadline_minutes=5,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Stop a member of {name}", name=name),
        watch_label=say("Watch the member stop"),
        audit_action="member.stop",
        success=say("The member is stopped. The panel will not restart it."),
        has_data=True,
        pauses_health_checks=False,
    ),
    "start": OperationRules(
        planner=plan_start,
        target=with_target_members,
        deadline_minutes=10,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Start a member of {name}", name=name),
        watch_label=say("Watch the member start"),
        audit_action="member.start",
        has_data=True,
        pauses_health_checks=False,
    ),
    "restart": OperationRules(
        planner=plan_restart,
        target=with_target_members,
        deadline_minutes=10,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Restart members of {name}", name=name),
        watch_label=say("Watch the restart"),
        audit_action="member.restart",
        has_data=True,
        can_cancel_once_begun=False,
        progress_message=say("Restarted members: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "stop_cluster": OperationRules(
        planner=plan_cluster_stop,
        target=with_stopped,
        deadline_minutes=150,  # for two snapshots
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Stop {name}", name=name),
        watch_label=say("Watch the cluster stop"),
        audit_action="cluster.stop",
        has_data=True,
        pauses_health_checks=False,
    ),
    "start_cluster": OperationRules(
        planner=plan_cluster_start,
        target=with_target_members,
        deadline_minutes=60,  # for an image pull
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Start {name}", name=name),
        watch_label=say("Watch the cluster start"),
        audit_action="cluster.start",
        has_data=True,
        starts_all=True,
        can_cancel_once_begun=False,
        pauses_health_checks=False,
    ),
    "configure": OperationRules(
        planner=plan_configure,
        target=with_new_settings,
        deadline_minutes=60,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Change the options of {name}", name=name),
        watch_label=say("Watch the members restart"),
        audit_action="cluster.change_options",
        success=say("All members have the new options."),
        has_data=True,
        rollback=_OPTIONS_ROLLBACK,
        progress_message=say("Members with the new options: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "bind": OperationRules(
        planner=plan_bind_address,
        target=with_next_bind_address,
        deadline_minutes=60,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Change the bind address of {name}", name=name),
        watch_label=say("Watch the members restart"),
        audit_action="cluster.change_bind_address",
        has_data=True,
        rollback=RollbackRules(
            planner=plan_bind_rollback,
            target=bind_rollback_target,
            cancelled_advice=say(
                "All members were rolled back to their previous addresses."
            ),
        ),
        progress_message=say("Members on the new address: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "upgrade": OperationRules(
        planner=plan_upgrade,
        target=with_requested_version,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Upgrade {name}", name=name),
        watch_label=say("Watch the upgrade"),
        success=say("All members run the new version."),
        has_data=True,
        rollback=_VERSION_ROLLBACK,
        progress_message=say("Members on the new version: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "downgrade": OperationRules(
        planner=plan_downgrade,
        target=with_requested_version,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Downgrade {name}", name=name),
        watch_label=say("Watch the downgrade"),
        success=say("All members run the older version."),
        has_data=True,
        rollback=replace(_VERSION_ROLLBACK, planner=plan_downgrade_rollback),
        progress_message=say("Members on the older version: {done} of {total}."),
        pauses_health_checks=False,
    ),
    "enable_tls": _tls_stage(
        lambda name: say("Enable TLS on {name}", name=name),
        say("Members serve http and https. Switch the clients to https, then finish."),
    ),
    "finish_tls": _tls_stage(
        lambda name: say("Finish enabling TLS on {name}", name=name),
        say("Members require TLS from clients and from each other."),
    ),
    "undo_tls": _tls_stage(
        lambda name: say("Undo enabling TLS on {name}", name=name),
        say("Members serve only http."),
    ),
    "rotate_ca": _tls_stage(
        lambda name: say("Rotate the CAs of {name}", name=name),
        say(
            "Members trust both CAs. Restart each client with a new certificate and "
            "ca.crt, then finish."
        ),
    ),
    "finish_rotation": _tls_stage(
        lambda name: say("Finish rotating the CAs of {name}", name=name),
        say("Certificates of the old CAs no longer work."),
    ),
    "undo_rotation": _tls_stage(
        lambda name: say("Undo rotating the CAs of {name}", name=name),
        say("Members trust only the old CAs."),
    ),
    "replace_ca": OperationRules(
        planner=plan_ca_replacement,
        target=with_tls_rounds,
        deadline_minutes=60,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Replace the CAs of {name}", name=name),
        watch_label=say("Watch the members restart"),
        success=say(
            "Members use the new CAs. Restart each client with a new certificate and "
            "ca.crt."
        ),
        has_data=True,
        can_cancel_once_begun=False,
    ),
    "compact": OperationRules(
        planner=plan_compact,
        target=with_target_members,
        deadline_minutes=15,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Compact {name}", name=name),
        watch_label=say("Watch the compaction"),
        success=say("Old revisions were compacted."),
        pauses_health_checks=False,
        on_external=ExternalUse.MAINTENANCE,
    ),
    "defragment": OperationRules(
        planner=plan_defragment,
        target=with_target_members,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Defragment {name}", name=name),
        watch_label=say("Watch the defragmentation"),
        success=say("All members are defragmented."),
        progress_message=say("Defragmented members: {done} of {total}."),
        pauses_health_checks=False,
        on_external=ExternalUse.MAINTENANCE,
    ),
    "clear_alarms": OperationRules(
        planner=plan_clear_alarms,
        target=with_target_members,
        deadline_minutes=5,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Clear the alarms of {name}", name=name),
        watch_label=say("Watch the alarms being cleared"),
        success=say("The cluster accepts writes again."),
        pauses_health_checks=False,
        on_external=ExternalUse.MAINTENANCE,
        is_disruptive=False,
    ),
    "free_space": OperationRules(
        planner=plan_free_space,
        target=with_target_members,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Compact and defragment {name}", name=name),
        watch_label=say("Watch the compaction and defragmentation"),
        success=say("The database is compacted and defragmented, and accepts writes."),
        progress_message=say("Defragmented members: {done} of {total}."),
        pauses_health_checks=False,
        on_external=ExternalUse.MAINTENANCE,
    ),
    "fix_space": OperationRules(
        planner=plan_fix_space,
        target=with_space_options,
        deadline_minutes=240,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Fix the space shortage of {name}", name=name),
        watch_label=say("Watch the space shortage being fixed"),
        success=say("The database is compacted and defragmented, and accepts writes."),
        has_data=True,
        rollback=RollbackRules(
            planner=plan_recreate_rollback,
            target=recreate_rollback_target,
            cancelled_advice=say(
                "All members have their previous options. Compaction is not undone."
            ),
        ),
        progress_message=say("Finished members: {done} of {total}."),
        pauses_health_checks=False,
        external_advice=say(
            "Compact and defragment it with `etcdpanel cluster free-space`, and "
            "change its options with the tool that installed it."
        ),
    ),
    "clean_up": OperationRules(
        planner=plan_clean_up,
        target=with_old_data_of,
        deadline_minutes=10,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Remove old data of {name}", name=name),
        watch_label=say("Watch the clean-up"),
        success=say("The old data is removed."),
        is_preemptible=True,
        pauses_health_checks=False,
        is_disruptive=False,
    ),
    "snapshot": OperationRules(
        planner=plan_snapshot,
        deadline_minutes=65,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Take a snapshot of {name}", name=name),
        watch_label=say("Watch the snapshot"),
        success=say("The snapshot is complete."),
        is_preemptible=True,
        pauses_health_checks=False,
        on_external=ExternalUse.ALWAYS,
        is_read_only=True,
        is_disruptive=False,
    ),
    "rewind": OperationRules(
        planner=plan_point_in_time,
        target=with_snapshot,
        deadline_minutes=185,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Take a point-in-time snapshot of {name}", name=name),
        watch_label=say("Watch the snapshot"),
        audit_action="snapshot.rewind",
        success=say("The point-in-time snapshot is complete and verified."),
        pauses_health_checks=False,
        on_external=ExternalUse.ALWAYS,
        is_read_only=True,
        is_disruptive=False,
    ),
    "prove": OperationRules(
        planner=plan_verification,
        target=with_snapshot,
        deadline_minutes=65,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Verify a snapshot of {name}", name=name),
        watch_label=say("Watch the verification"),
        success=say("The snapshot can be restored."),
        is_preemptible=True,
        pauses_health_checks=False,
        on_external=ExternalUse.ALWAYS,
        is_read_only=True,
        is_disruptive=False,
    ),
    "restore": OperationRules(
        planner=plan_restore,
        target=with_restore,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Restore {name}", name=name),
        watch_label=say("Watch the restore"),
        success=say("The cluster serves the restored data."),
        changes_keys=True,
        has_data=True,
        restores_snapshot=True,
        rollback=_RESTORE_ROLLBACK,
    ),
    "rehearse": OperationRules(
        planner=plan_rehearsal,
        target=with_source_snapshot,
        deadline_minutes=120,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Rehearse the migration to {name}", name=name),
        watch_label=say("Watch the rehearsal"),
        audit_action="migration.rehearse",
        success=say("The source's data can be restored. Neither cluster was changed."),
        has_data=True,
        pauses_health_checks=False,
        is_read_only=True,
        is_disruptive=False,
    ),
    "restore_keys": OperationRules(
        planner=plan_key_restore,
        target=with_snapshot,
        deadline_minutes=65,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Restore keys of {name}", name=name),
        watch_label=say("Watch the keys being restored"),
        changes_keys=True,
        pauses_health_checks=False,
        on_external=ExternalUse.KEY_WRITES,
        is_disruptive=False,
    ),
    "import_keys": OperationRules(
        planner=plan_key_import,
        deadline_minutes=65,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Import keys into {name}", name=name),
        watch_label=say("Watch the import"),
        changes_keys=True,
        pauses_health_checks=False,
        on_external=ExternalUse.KEY_WRITES,
        is_disruptive=False,
    ),
    "recover": OperationRules(
        planner=plan_recovery,
        target=with_recovery,
        deadline_minutes=180,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Recover {name}", name=name),
        watch_label=say("Watch the recovery"),
        success=say("The cluster is recovered and accepts writes."),
        changes_keys=True,
        has_data=True,
        restores_snapshot=True,
        rollback=_RESTORE_ROLLBACK,
    ),
}


def _variant(kind: str, **differences: Any) -> OperationRules:
    return replace(OPERATIONS[kind], variant_of=kind, **differences)


OPERATIONS |= {
    "cut-over": _variant(
        "restore",
        planner=plan_cut_over,
        target=with_cut_over,
        title=lambda name: say("Cut over to {name}", name=name),
        watch_label=say("Watch the cut-over"),
        success=say("The cluster has the source's data. Clients can use it now."),
    ),
    "proof": _variant(
        "restore",
        planner=plan_proof,
        target=unchanged_spec,
        title=lambda name: say("Compare {name} with its source", name=name),
        watch_label=say("Watch the cut-over"),
        success=say("The cluster has the source's data. Clients can use it now."),
    ),
    "undo": _variant(
        "restore", title=lambda name: say("Undo the restore of {name}", name=name)
    ),
    "redo": _variant(
        "restore", title=lambda name: say("Redo the restore of {name}", name=name)
    ),
    "analysis": _variant(
        "snapshot", title=lambda name: say("Read {name} for an analysis", name=name)
    ),
    DRILL: _variant(
        "prove",
        planner=plan_drill,
        target=unchanged_spec,
        deadline_minutes=27 * 60,  # a download may take a day
        title=lambda name: say("Run a recovery drill of {name}", name=name),
        watch_label=say("Watch the drill"),
        audit_action="cluster.drill",
        success=say("The cluster's data can be recovered from the destination."),
    ),
    "hand-over": _variant(
        "disconnect",
        planner=plan_hand_over,
        title=lambda name: say("Hand over {name}", name=name),
        success=say(
            "The panel no longer manages the cluster. Its members and data were not "
            "changed, and its snapshots are kept."
        ),
        on_external=ExternalUse.NEVER,
    ),
    "copy keys": _variant(
        "import_keys", title=lambda name: say("Copy keys into {name}", name=name)
    ),
    # An upgrade that was given an older patch. It needs no step of a downgrade.
    "patch downgrade": _variant(
        "upgrade",
        **{
            name: getattr(OPERATIONS["downgrade"], name)
            for name in ("title", "watch_label", "success", "progress_message")
        },
    ),
    "rename": _variant(
        "import_keys", title=lambda name: say("Rename keys of {name}", name=name)
    ),
}
# By kind: the field whose presence in a request selects a variant, and that variant
_MARKED_VARIANTS = {
    "snapshot": ("analysis", "analysis"),  # which is not a backup
    "disconnect": ("hand_over", "hand-over"),
    "upgrade": ("older_patch", "patch downgrade"),
    "prove": (DRILL, DRILL),
}
# The first of these fields that a restore's request has selects its variant.
_RESTORE_VARIANTS = {
    "proves": "proof",
    "migration": "cut-over",
    "redo": "redo",
    "undo": "undo",
}


def get_variant(kind: str, request: Mapping[str, Any]) -> str:
    """Return the row of a stored operation, which for most is their kind."""
    if kind == "import_keys":
        copy = "copy keys" if request.get("is_copy") else kind
        return "rename" if request.get("options", {}).get("rename") else copy
    if kind in _MARKED_VARIANTS and _MARKED_VARIANTS[kind][0] in request:
        return _MARKED_VARIANTS[kind][1]
    rows = _RESTORE_VARIANTS.items() if kind == "restore" else ()
    return next((variant for field, variant in rows if request.get(field)), kind)


def select_kinds(predicate: Callable[[OperationRules], bool]) -> tuple[str, ...]:
    """Return the operation kinds whose rules satisfy the predicate."""
    rows = OPERATIONS.items()
    return tuple(k for k, rules in rows if not rules.variant_of and predicate(rules))
