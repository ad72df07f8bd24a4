"""Preempt automatic operations when a user requests another operation."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any

from django.db import IntegrityError, transaction
from django.db.models import F
from django.db.models.functions import Now

from clusters.actions.lookup import find_cluster
from clusters.actions.submission import (
    Actor,
    concurrent_change_error,
    get_active_operation,
    start_operation,
)
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import Cluster, Event, Operation, StepRecord
from clusters.models.event import LogLine
from clusters.models.operation import ACTIVE_STATES, OperationKind, OperationState, Via
from clusters.models.step import OPEN_STEP_STATES, StepState


def start_preempting(
    actor: Actor,
    kind: OperationKind,
    cluster: Cluster,
    request: Mapping[str, Any],
    running: Operation | None,
    *,
    details: Sequence[LogLine] = (),
) -> Operation:
    """Start an operation, canceling the running one if it is preemptible.

    A scheduled snapshot or verification that began after the caller read `running` is
    canceled too.
    """
    try:
        with transaction.atomic():
            free_at = preempt_operation(actor, running) if running is not None else None
            operation = start_operation(actor, kind, cluster, request, details)
            if free_at is not None:
                Operation.objects.filter(pk=operation.pk).update(next_run_at=free_at)
    except IntegrityError as error:  # a delete just finished
        find_cluster(cluster.name)
        raise concurrent_change_error(cluster.name) from error
    except ConflictError:
        late = get_active_operation(cluster.name)
        if late is None or late == running or not _is_scheduled_read(late):
            raise
        return start_preempting(actor, kind, cluster, request, late, details=details)
    return operation


def _is_scheduled_read(operation: Operation) -> bool:
    return operation.via == Via.PANEL and operation.rules.is_read_only


def preempt_operation(actor: Actor, running: Operation) -> datetime | None:
    """Cancel an automatic operation within the transaction of its successor.

    Its worker, if any, fails the fencing check before its next call. A call in flight
    may still complete, so the successor waits until the lease would have expired or the
    worker stops. Returns that expiry time.
    """
    if not running.is_preemptible:
        return None
    # Lock the row: a worker may be claiming or finishing it right now.
    rows = Operation.objects.filter(pk=running.pk, state__in=ACTIVE_STATES)
    locked = rows.select_for_update().first()
    if locked is None:
        return None
    rows.update(
        state=OperationState.CANCELLED,
        code="cancelled",
        explanation=say("{who} cancelled it.", who=actor.name).as_json(),
        cancel_requested_at=Now(),
        cancel_actor=actor.name,
        owner="",
        lease_until=None,
        fence=F("fence") + 1,
        finished_at=Now(),
        last_event=F("last_event") + 2,
    )
    _record_cancellation(actor, locked)
    return locked.lease_until if locked.owner else None


def _record_cancellation(actor: Actor, running: Operation) -> None:
    steps = StepRecord.objects.filter(operation=running, state__in=OPEN_STEP_STATES)
    steps.update(state=StepState.CANCELLED)
    last = Operation.objects.values_list("last_event", flat=True).get(pk=running.pk)
    subject = say(
        "{kind} of {cluster}", kind=running.variant, cluster=running.cluster_name
    )
    reason = say("{who} cancelled it.", who=actor.name)
    state = OperationState.CANCELLED.value
    ended = say("{what}: {state}. {why}", what=subject, state=state, why=reason)
    requested = say("{who} requested to cancel", who=actor.name)
    lines = [
        LogLine(code="cancel_asked", text=requested),
        LogLine(code=f"operation_{state}", text=ended),
    ]
    Event.write(running.pk, last, lines)
