"""Retry operations that did not succeed."""

import uuid
from dataclasses import replace
from datetime import datetime
from functools import partial

from clusters.actions.audit import subjects
from clusters.actions.audit.context import add_details
from clusters.actions.backups.clone import retry_clone
from clusters.actions.backups.drill import start_drill
from clusters.actions.backups.point_in_time import retry_point_in_time
from clusters.actions.backups.restore import retry_restore, verify_snapshot
from clusters.actions.backups.restore_new import retry_create
from clusters.actions.external.connect import retry_connect
from clusters.actions.members.changes import (
    change_members,
    get_change_request,
    replace_member,
)
from clusters.actions.migration.requests import (
    needs_proof,
    retry_migration,
    retry_proof,
)
from clusters.actions.operations.cancellation import UNFINISHED_STATES, find_operation
from clusters.actions.policy import Policy, action
from clusters.actions.provisioning.deletion import delete_cluster
from clusters.actions.provisioning.hand_over import hand_over_cluster
from clusters.actions.submission import (
    Actor,
    key_reused_error,
    run_idempotent,
    start_operation,
)
from clusters.core.backups.key_import import file_gone_error
from clusters.core.errors import ConflictError
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.plan import StepKind
from clusters.core.provisioning.dependents import DISCONNECT, advise_disconnect
from clusters.core.provisioning.final_snapshot import decode_choice
from clusters.core.request import ClusterRequest
from clusters.core.spec import BY_REGISTRY
from clusters.core.text import say
from clusters.models import Cluster, Operation, Snapshot, StepRecord
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind, OperationState
from clusters.models.step import is_applied
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.operations.progress import stopped_at_snapshot

# If their write check fails, there may be more to reclaim by the time of a retry.
_RECLAIM_SPACE = {OperationKind.FREE_SPACE, OperationKind.FIX_SPACE}


@action("operation.retry", Policy.CHANGE_OPERATION, subjects.operation)
def retry_operation(
    actor: Actor, operation_id: uuid.UUID, *, snapshot: bool = True
) -> Operation:
    """Start a new operation that plans and does only what is still missing.

    A rolled-back create starts again from its request; a kept definition is continued.
    A cluster that has since taken the name is not touched. `snapshot=False` skips the
    safety snapshot at which the operation stopped.
    """
    old = find_operation(operation_id)
    add_details(kind=old.kind, retries=old.pk)
    if old.cluster is not None:
        require_permitted(old.cluster_name, old.kind)
    if old.state not in {*UNFINISHED_STATES, OperationState.ERRORED}:
        raise ConflictError(
            say(
                "Only an operation that did not succeed can be retried; this one is "
                "{state}.",
                state=old.state,
            ),
            code="nothing_to_retry",
        )
    if actor.key and (actor.name, actor.key) == (old.actor_name, old.idempotency_key):
        raise key_reused_error()  # it would return the old operation
    kind = OperationKind(old.kind)
    if needs_proof(old):
        return retry_proof(actor, old)
    if old.cluster is not None and kind not in _RECLAIM_SPACE and is_applied(old):
        # Repeating a restore would discard writes; only its check is missing.
        return change_members(
            actor, old.cluster_name, ChangeRequest(kind=OperationKind.CLEAR_ALARMS)
        )
    if kind == OperationKind.CONNECT and snapshot:
        return retry_connect(actor, old)
    if not snapshot:
        _require_skippable_snapshot(old)
        return _resubmit(actor, kind, old, snapshot=False)
    return run_idempotent(
        actor, kind, old.request, partial(_resubmit, actor, kind, old)
    )


def _require_no_export(old: Operation) -> None:
    if old.remedy == DISCONNECT:
        raise ConflictError(
            say("This delete is not retried: something else has run on the data."),
            code=old.code,
            advice=advise_disconnect(old.cluster_name),
        )


def _require_skippable_snapshot(old: Operation) -> None:
    if not stopped_at_snapshot(old):
        raise ConflictError(
            say("This operation did not stop at a safety snapshot."),
            code="no_snapshot_to_skip",
        )


def _resubmit(
    actor: Actor, kind: OperationKind, old: Operation, *, snapshot: bool = True
) -> Operation:
    _require_not_superseded(old)
    cluster = old.cluster
    if kind == OperationKind.IMPORT_KEYS:
        gone = file_gone_error()
        raise ConflictError(gone.text, code=gone.code, advice=gone.advice)
    # A test restore's host and a point in time's source are chosen again.
    is_tested_elsewhere = "spec" in old.request and kind != OperationKind.RESTORE_KEYS
    is_chosen_again = is_tested_elsewhere or kind == OperationKind.POINT_IN_TIME
    if cluster is None or is_chosen_again or old.is_drill:
        return _request_again(actor, kind, old)
    if kind == OperationKind.REPLACE:
        accept, host = old.request["accept"], old.request.get("host", "")
        member = old.request["member"]
        return replace_member(actor, cluster.name, member, host=host, accept=accept)
    if "joining" in old.request:
        return change_members(
            actor,
            cluster.name,
            get_change_request(old)
            if snapshot
            else replace(get_change_request(old), no_snapshot=True),
            accept=old.request["accept"],
            confirm=_get_confirmation(old),
        )
    if old.rules.removes:
        return _remove_again(actor, old, snapshot=snapshot)
    return _repeat(actor, kind, old, cluster)


def _remove_again(actor: Actor, old: Operation, *, snapshot: bool) -> Operation:
    """Repeat a delete or a disconnect. A hand-over must never become a delete."""
    name, wanted = old.cluster_name, decode_choice(old.request) if snapshot else False
    accept = old.request.get("accept", ())
    if old.is_hand_over:
        return hand_over_cluster(
            actor, name, confirm=name, snapshot=bool(wanted), accept=accept
        )
    _require_no_export(old)
    return delete_cluster(
        actor,
        name,
        confirm=name,
        snapshot=wanted,
        skip_unreachable="skip_unreachable" in old.request,
        accept=accept,
    )


def _repeat(
    actor: Actor, kind: OperationKind, old: Operation, cluster: Cluster
) -> Operation:
    if "migration" in old.request:
        return retry_migration(actor, old, cluster)
    if kind in {OperationKind.RESTORE, OperationKind.RECOVER}:
        return retry_restore(actor, old, cluster)
    _require_unused_token(old, cluster)
    return start_operation(actor, kind, cluster, old.request)


def _request_again(actor: Actor, kind: OperationKind, old: Operation) -> Operation:
    if kind == OperationKind.CREATE and old.request.get("ca_certificate"):
        raise ConflictError(
            say("The key of your CA was deleted when the create was rolled back."),
            code="ca_key_missing",
            advice=say(
                "Request the cluster again with the key. On the operation's page, "
                "“Edit and try again” fills in the rest."
            ),
        )
    if old.request.get("has_root_password"):
        raise ConflictError(
            say("The root password was deleted when the import was rolled back."),
            code="authentication_not_imported",
            advice=say("Import the file again."),
        )
    if "clone" in old.request:
        return retry_clone(actor, old)
    if kind == OperationKind.CREATE:
        return retry_create(actor, ClusterRequest.from_json(old.request))
    if old.is_drill and old.cluster:
        destination = old.request["destination"]
        return start_drill(actor, old.cluster_name, destination=destination)
    if kind == OperationKind.VERIFY and not old.is_drill:
        return verify_snapshot(actor, Snapshot.id_of(old.request["snapshot"]))
    if kind == OperationKind.POINT_IN_TIME:
        return retry_point_in_time(actor, old)
    name = old.cluster_name
    raise ConflictError(
        say("The cluster {name} no longer exists.", name=name), code="cluster_gone"
    )


def _get_confirmation(old: Operation) -> str:
    """Return the confirmation that the user already gave."""
    breaks_quorum = BREAKS_QUORUM in old.request["accept"]
    return old.cluster_name if breaks_quorum else str(old.request["member"])


def _require_unused_token(old: Operation, cluster: Cluster) -> None:
    """Reject the retry if kept members hold a spent single-use discovery token."""
    began = StepRecord.objects.filter(
        operation__cluster=cluster,
        kind=StepKind.START_MEMBER,
        started_at__isnull=False,
    )
    if cluster.bootstrap not in BY_REGISTRY or old.kind != OperationKind.CREATE:
        return
    if began.exists():
        raise ConflictError(
            say(
                "The remaining members of {name} hold a discovery token that cannot "
                "be used again.",
                name=cluster.name,
            ),
            code="token_spent",
            advice=say("Delete the cluster and create it again with a new token."),
        )


def _require_not_superseded(old: Operation) -> None:
    """Reject a retry that would redo or undo the work of a later operation."""
    adopted_at = old.cluster.adopted.get("at") if old.cluster else None
    if adopted_at and old.created_at < datetime.fromisoformat(adopted_at):
        raise ConflictError(
            say("This operation was requested before the members were adopted."),
            code="superseded",
            advice=say("Request it again if it is still needed."),
        )
    later = old.overtaken_by()
    if later is not None:
        raise ConflictError(
            say(
                "A later {kind} of {name} succeeded, so there is nothing to retry.",
                kind=later.variant,
                name=old.cluster_name,
            ),
            code="superseded",
            extra={"operation": str(later.pk)},
        )
