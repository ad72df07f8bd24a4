"""Look up and cancel operations."""

import uuid

from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now

from clusters.actions.audit import record, subjects
from clusters.actions.audit.entries import ClusterReference
from clusters.actions.enqueue import enqueue_operation
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError, NotFoundError
from clusters.core.text import say
from clusters.models import Event, Operation
from clusters.models.event import LogLine
from clusters.models.operation import ACTIVE_STATES, OperationState

UNFINISHED_STATES = (
    OperationState.FAILED,
    OperationState.REJECTED,
    OperationState.CANCELLED,
    OperationState.NEEDS_OPERATOR,
)


@action("operation.cancel", Policy.CHANGE_OPERATION, subjects.operation)
def cancel_operation(actor: Actor, operation_id: uuid.UUID) -> Operation:
    """Request cancellation at the next step boundary. Idempotent."""
    return request_cancellation(actor, find_operation(operation_id))


def request_cancellation(
    actor: Actor, operation: Operation, *, removes: bool = False
) -> Operation:
    """Mark an operation for cancellation.

    With `removes`, everything that belongs to its cluster is deleted too.
    """
    with transaction.atomic():
        active = Operation.objects.filter(pk=operation.pk, state__in=ACTIVE_STATES)
        is_new_removal = removes and active.filter(removes=False).update(removes=True)
        uncanceled = active.filter(cancel_requested_at=None)
        updated = uncanceled.update(
            cancel_requested_at=Now(),
            cancel_actor=actor.name,
            paused_at=None,
            next_run_at=Now(),
            last_event=F("last_event") + 1,
        )
        operation.refresh_from_db()
        if updated:
            text = say("{who} requested to cancel", who=actor.name)
            line = LogLine(code="cancel_asked", text=text)
            Event.write(operation.pk, operation.last_event, [line])
        if updated or is_new_removal:
            record(
                actor,
                "cluster.delete" if removes else "operation.cancel",
                target=operation.kind,
                cluster=ClusterReference(operation.cluster_name, operation.cluster_id),
                operation_id=operation.pk,
            )
    if operation.is_over and not operation.cancel_requested_at:
        raise ConflictError(
            say("The operation has already ended: {state}.", state=operation.state),
            code="operation_over",
        )
    transaction.on_commit(lambda: enqueue_operation(operation.pk))
    return operation


def find_operation(operation_id: uuid.UUID) -> Operation:
    operation = Operation.objects.filter(pk=operation_id).first()
    if operation is None:
        raise NotFoundError(
            say("There is no such operation."), code="no_such_operation"
        )
    return operation
