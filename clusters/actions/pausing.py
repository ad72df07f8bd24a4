"""Let an operation stand still between two members, and say how it goes on."""

import uuid
from datetime import timedelta
from functools import partial
from typing import Any

from django.db import transaction
from django.db.models import F
from django.db.models.functions import Now

from clusters.actions.asking import Asker, authorise
from clusters.actions.operations import find
from clusters.actions.ringing import ring_operation
from clusters.core.errors import ConflictError
from clusters.core.text import Text, say
from clusters.models import Event, Operation
from clusters.models.event import Line
from clusters.models.operation import ACTIVE
from clusters.models.step import StepState, begin_anew, course_of


def pause_operation(asker: Asker, operation_id: uuid.UUID) -> Operation:
    """Ask for a stop before the next member; asking twice is the same."""
    authorise(asker)
    with transaction.atomic():
        operation = _locked(operation_id)
        if not operation.pause_actor:
            _refuse_unpausable(operation)
            text = say("{who} requested to pause", who=asker.name)
            line = Line(code="pause_asked", text=text)
            _write(operation, line, pause_actor=asker.name)
    return operation


def resume_operation(asker: Asker, operation_id: uuid.UUID) -> Operation:
    """Let it go on, with all its time again. A member that did not come back gets its
    turn once more."""
    authorise(asker)
    with transaction.atomic():
        operation = _locked(operation_id)
        if operation.takes_back:
            raise ConflictError(
                say("A member is being rolled back."),
                code="taking_back",
                advice=say("Wait until the operation is paused again, then resume it."),
            )
        if operation.pause_actor:
            _resume(asker, operation)
    return operation


def take_member_back(
    asker: Asker, operation_id: uuid.UUID, *, member: str = ""
) -> Operation:
    """Let the latest member be as it was before its turn; then it is paused again.

    `member` is the one that the user was shown; no other is rolled back.
    """
    authorise(asker)
    with transaction.atomic():
        operation = _locked(operation_id)
        if not operation.takes_back:
            _refuse_unreturnable(operation)
            _refuse_other_member(operation, member)
            text = say("{who} requested to roll back a member", who=asker.name)
            line = Line(code="take_back_asked", text=text)
            changes = {"pause_actor": asker.name, "paused_at": None}
            _write(operation, line, takes_back=True, **changes)
    return operation


def _locked(operation_id: uuid.UUID) -> Operation:
    """Nobody changes it meanwhile, neither its worker nor another person."""
    rows = Operation.objects.select_for_update().filter(state__in=ACTIVE)
    operation = rows.filter(pk=operation_id).first()
    if operation is None:
        state = find(operation_id).state
        raise ConflictError(
            say("The operation has already ended: {state}.", state=state),
            code="operation_over",
        )
    return operation


def _refuse_unpausable(operation: Operation) -> None:
    if not operation.rules.progress_message:
        raise _cannot_pause(say("Only rolling operations can be paused."))
    if operation.ending or operation.cancel_requested_at:
        raise _cannot_pause(say("The operation is already being rolled back."))
    course = course_of(operation)
    if course.turns and course.next is None:
        name = course.turns[-1].member
        raise _cannot_pause(
            say(
                "{name} is the last member, and its change has already started.",
                name=name,
            )
        )


def _cannot_pause(why: Text) -> ConflictError:
    return ConflictError(why, code="cannot_pause")


def _refuse_unreturnable(operation: Operation) -> None:
    way_back = operation.rules.rollback
    if operation.paused_at is None:
        raise ConflictError(
            say("The operation is not paused."),
            code="not_paused",
            advice=say("Pause the operation and wait for the pause to take effect."),
        )
    if (
        way_back is None
        or way_back.turn_target is None
        or not course_of(operation).latest
    ):
        raise ConflictError(
            say("No member can be rolled back individually."),
            code="nothing_to_take_back",
            advice=say("Resume or cancel that operation."),
        )


def _refuse_other_member(operation: Operation, member: str) -> None:
    latest = course_of(operation).latest
    if member and latest and latest.member != member:
        raise ConflictError(
            say("{name} is no longer the member that was changed last.", name=member),
            code="stale_form",
            advice=say("Reload, then try again."),
        )


def _resume(asker: Asker, operation: Operation) -> None:
    changes: dict[str, Any] = {"pause_actor": ""}
    if operation.paused_at is not None:
        minutes = operation.rules.deadline_minutes
        changes |= {
            "paused_at": None,
            "deadline": Now() + timedelta(minutes=minutes),
            "code": "",
            "explanation": {},
            "advice": {},
            "evidence": [],
            "remedy": "",
        }
        stuck = course_of(operation).active_turn
        if stuck and operation.steps.filter(state=StepState.FAILED).exists():
            begin_anew(operation, stuck)
    text = say("{who} resumed it", who=asker.name)
    _write(operation, Line(code="resumed", text=text), **changes)


def _write(operation: Operation, line: Line, **changes: Any) -> None:
    """Change the row and its log, and let a worker look at it."""
    changes |= {"next_run_at": Now(), "last_event": F("last_event") + 1}
    Operation.objects.filter(pk=operation.pk).update(**changes)
    operation.refresh_from_db()
    Event.write(operation.pk, operation.last_event, [line])
    transaction.on_commit(partial(ring_operation, operation.pk))
