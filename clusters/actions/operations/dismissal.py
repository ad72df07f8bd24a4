"""Dismiss failed operations from the home page. They stay in the history."""

import uuid

from django.db import transaction
from django.db.models import QuerySet
from django.db.models.functions import Now

from clusters.actions.audit import (
    audited,
    audited_change,
    record,
    subjects,
)
from clusters.actions.operations.cancellation import find_operation
from clusters.actions.submission import Actor, authorize
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import Operation
from clusters.models.operation import FAILED_STATES


@audited_change("operation.dismiss", subjects.operation)
def dismiss_failure(actor: Actor, operation_id: uuid.UUID) -> Operation:
    """Dismiss one failed operation. Idempotent."""
    authorize(actor)
    operation = _get_failed_operation(operation_id)
    _undismissed_failures().filter(pk=operation.pk).update(dismissed_at=Now())
    operation.refresh_from_db()
    return operation


@audited("operation.dismiss_all")
def dismiss_failures(actor: Actor, newest: uuid.UUID) -> int:
    """Dismiss all failures up to `newest` and return their count."""
    authorize(actor)
    failures = _undismissed_failures().filter(
        finished_at__lte=_get_failed_operation(newest).finished_at
    )
    with transaction.atomic():
        if count := failures.update(dismissed_at=Now()):
            record(actor, "operation.dismiss_all", new={"count": count})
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
