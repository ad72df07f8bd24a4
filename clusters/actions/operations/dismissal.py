"""Dismiss failed operations from the home page. They stay in the history."""

import uuid

from django.db import transaction
from django.db.models import QuerySet
from django.db.models.functions import Now

from clusters.actions.audit import record, subjects
from clusters.actions.operations.cancellation import find_operation
from clusters.actions.policy import Policy, action, atomic_action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import Operation
from clusters.models.operation import FAILED_STATES


@atomic_action("operation.dismiss", Policy.CHANGE_OPERATION, subjects.operation)
def dismiss_failure(actor: Actor, operation_id: uuid.UUID) -> Operation:
    """Dismiss one failed operation. Idempotent."""
    operation = _get_failed_operation(operation_id)
    _undismissed_failures().filter(pk=operation.pk).update(dismissed_at=Now())
    operation.refresh_from_db()
    return operation


@action("operation.dismiss_all", Policy.CHANGE_PANEL)
def dismiss_failures(actor: Actor, newest: uuid.UUID) -> int:
    """Dismiss all failures up to `newest` and return their count."""
    failures = _undismissed_failures().filter(
        finished_at__lte=_get_failed_operation(newest).finished_at
    )
    with transaction.atomic():
        if count := failures.update(dismissed_at=Now()):
            record(actor, new={"count": count})
    return count


def _get_failed_operation(operation_id: uuid.UUID) -> Operation:
    operation = find_operation(operation_id)
    if operation.state not in FAILED_STATES:
        raise ConflictError(
            say(
                "Only a failed operation can be dismissed; this one is {state}.",
                state=operation.state,
            ),
            code="nothing_to_dismiss",
        )
    return operation


def _undismissed_failures() -> QuerySet[Operation]:
    return Operation.objects.filter(state__in=FAILED_STATES, dismissed_at=None)
