"""Operations with their steps, progress and log."""

import uuid
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from django.db.models import Q, QuerySet

from clusters.core.backups.key_import import OLD_KEYS_REMAIN
from clusters.core.backups.key_restore import KEYS_SKIPPED
from clusters.core.errors import NotFoundError
from clusters.core.migration.rules import UNCOPIED
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.plan.turns import RolloutProgress
from clusters.core.provisioning.dependents import DISCONNECT
from clusters.core.text import say
from clusters.models import Event, Operation, StepRecord
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.db.compiled import compiled_once
from clusters.models.operation import FAILED_STATES, OperationKind, OperationState
from clusters.models.step import (
    StepState,
    find_failed_snapshot,
    find_final_snapshot,
    get_rolling_progress,
)
from clusters.queries.codes import format_actor, format_kind
from clusters.queries.operations.membership import MemberProgressRow, membership_rows
from clusters.queries.texts import translate, translate_evidence, translate_stored

PAGE_SIZE = 50
EVENT_PAGE = 500
PAUSED = "paused"
INCOMPLETE = "incomplete"
_NEED_NEW_COMPARISON = ("comparison_outdated", KEYS_SKIPPED)


@dataclass(frozen=True, kw_only=True, slots=True)
class StepLine:
    """One step of an operation.

    `progress` has `current` and `total` for steps that count. In a rolling change,
    `member` is the member that the step belongs to.
    """

    seq: int
    kind: str
    target: str
    host: str
    cause: str
    state: str
    message: str
    rollback: bool
    progress: dict[str, Any]
    started_at: datetime | None
    finished_at: datetime | None
    member: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class OperationRow:
    """One operation in a list; `paused_at` and `paused_by` are set while paused."""

    id: str
    kind: str
    cluster: str
    state: str
    code: str
    explanation: str
    actor: str
    via: str
    created_at: datetime
    started_at: datetime | None
    finished_at: datetime | None
    dismissed_at: datetime | None
    is_over: bool
    paused_at: datetime | None
    paused_by: str
    is_undo: bool = False
    is_rename: bool = False
    is_cut_over: bool = False
    variant: str = ""

    @property
    def title(self) -> str:
        return translate(OPERATIONS[self.variant or self.kind].title(self.cluster))

    @property
    def kind_label(self) -> str:
        return format_kind(self.variant or self.kind)

    @property
    def condition(self) -> str:
        """Return the display state: `paused`, `incomplete`, or the state code."""
        if self.code in {KEYS_SKIPPED, OLD_KEYS_REMAIN, UNCOPIED}:
            return INCOMPLETE
        return PAUSED if self.paused_at else self.state

    @property
    def error_code(self) -> str:
        """Return the code if the operation failed, otherwise an empty string."""
        return self.code if self.state in FAILED_STATES else ""


@dataclass(frozen=True, kw_only=True, slots=True)
class OperationProgress(OperationRow):
    """One operation with its steps, its progress and the available controls.

    `how_far` describes the cluster's state during a rolling change. `latest_member` is
    the member that can be rolled back on its own, if any.
    """

    advice: str
    evidence: tuple[str, ...]
    remedy: str
    steps: tuple[StepLine, ...]
    steps_done: int
    steps_total: int
    deadline: datetime | None
    is_cancelling: bool
    can_cancel: bool
    can_retry: bool
    can_skip_snapshot: bool
    is_pausing: bool
    can_pause: bool
    can_resume: bool
    how_far: str
    latest_member: str
    last_event: int
    cluster_exists: bool
    membership: tuple[MemberProgressRow, ...] = ()
    final_snapshot: str | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class EventLine:
    """One line of the log. `step` is the number of the step it belongs to."""

    number: int
    at: datetime
    level: str
    code: str
    message: str
    step: int | None
    data: dict[str, Any]


def operation_list(
    *,
    cluster_name: str = "",
    search: str = "",
    state: str = "",
    before: str = "",
    limit: int = PAGE_SIZE,
    scope: ClusterScope = ALL_CLUSTERS,
) -> tuple[tuple[OperationRow, ...], str | None]:
    """Return one page of operations, newest first, and the next cursor.

    `before` is the last ID of the previous page; `search` is part of a cluster name.
    """
    last = _find(uuid.UUID(before), scope) if before else None
    cursor = (last.created_at, last.pk) if last else None
    found = _newest(cluster_name, search, state, cursor, limit + 1, scope)
    page = tuple(map(operation_row, found[:limit]))
    return page, (page[-1].id if len(found) > limit else None)


@compiled_once
def _newest(
    cluster_name: str,
    search: str,
    state: str,
    before: tuple[datetime, uuid.UUID] | None,
    count: int,
    scope: ClusterScope,
) -> QuerySet[Operation]:
    rows = scope.filter_operations(Operation.objects.order_by("-created_at", "-pk"))
    if cluster_name:
        rows = rows.filter(cluster_name=cluster_name)
    if search:
        rows = rows.filter(cluster_name__contains=search.lower())
    if state:
        rows = rows.filter(state=state)
    if before:
        created_at, pk = before
        same_moment = Q(created_at=created_at, pk__lt=pk)
        rows = rows.filter(Q(created_at__lt=created_at) | same_moment)
    return rows[:count]


def operation_row(operation: Operation) -> OperationRow:
    return OperationRow(**_row(operation))


def operation_progress(operation_id: uuid.UUID) -> OperationProgress:
    operation = _find(operation_id)
    course = get_rolling_progress(operation)
    records = list(_steps_of(operation.pk))
    steps = tuple(_step(record, course) for record in records)
    return OperationProgress(
        **_row(operation),
        advice=translate_stored(operation.advice),
        evidence=translate_evidence(operation.evidence),
        remedy=operation.remedy,
        steps=steps,
        steps_done=sum(step.state == StepState.SUCCEEDED for step in steps),
        steps_total=len(steps),
        deadline=operation.deadline,
        is_cancelling=bool(operation.cancel_requested_at) and not operation.is_over,
        can_cancel=_can_cancel(operation, course),
        can_retry=_can_retry(operation),
        can_skip_snapshot=stopped_at_snapshot(operation) and _can_retry(operation),
        **_pause_fields(operation, course),
        last_event=operation.last_event,
        cluster_exists=operation.cluster_id is not None,
        membership=membership_rows(operation, records),
        final_snapshot=find_final_snapshot(operation) or None,
    )


def operation_change_marker(operation_id: uuid.UUID) -> tuple[Any, ...] | None:
    """Return a cheap value that changes with the operation, its steps or its log."""
    marks = Operation.objects.values_list("writes", "last_event", "state", "cluster")
    return marks.filter(pk=operation_id).first()


def events_after(
    operation_id: uuid.UUID, number: int = 0, limit: int = EVENT_PAGE
) -> tuple[EventLine, ...]:
    """Return the log lines after `number`, in order and without gaps."""
    rows = Event.objects.filter(operation_id=operation_id, number__gt=number)
    return tuple(_line(event) for event in rows.order_by("number")[:limit])


@compiled_once
def _steps_of(operation_id: uuid.UUID) -> QuerySet[StepRecord]:
    return StepRecord.objects.filter(operation=operation_id).order_by("seq")


@compiled_once
def _read_operation(
    operation_id: uuid.UUID, scope: ClusterScope
) -> QuerySet[Operation]:
    return scope.filter_operations(Operation.objects.filter(pk=operation_id).order_by())


def _find(operation_id: uuid.UUID, scope: ClusterScope = ALL_CLUSTERS) -> Operation:
    operation = next(iter(_read_operation(operation_id, scope)), None)
    if operation is None:
        raise NotFoundError(
            say("There is no such operation."), code="no_such_operation"
        )
    return operation


def _can_cancel(operation: Operation, course: RolloutProgress) -> bool:
    """Return whether it can be cancelled, if only between two members."""
    is_ending = operation.is_over or operation.cancel_requested_at is not None
    return not is_ending and (operation.can_cancel or course.next is not None)


def _pause_fields(operation: Operation, course: RolloutProgress) -> dict[str, Any]:
    """Return the fields about pausing, resuming and rolling back one member."""
    is_ending = bool(operation.cancel_requested_at or operation.ending)
    is_active = not operation.is_over and not is_ending
    is_pause_requested = bool(operation.pause_actor)
    has_pause_point = operation.plan is None or course.next is not None
    rules, latest = operation.rules, course.latest
    can_roll_back = (
        operation.paused_at and rules.rollback and rules.rollback.turn_target
    )
    return {
        "is_pausing": is_active and is_pause_requested and operation.paused_at is None,
        "can_pause": is_active
        and not is_pause_requested
        and bool(rules.progress_message)
        and has_pause_point,
        "can_resume": is_active and is_pause_requested and not operation.takes_back,
        "how_far": translate(rules.describe_progress(course))
        if is_active and course.turns
        else "",
        "latest_member": latest.member if latest and can_roll_back else "",
    }


def stopped_at_snapshot(operation: Operation) -> bool:
    """Return whether it ended because its safety snapshot failed or was cancelled."""
    if not operation.is_over or operation.state == OperationState.SUCCEEDED:
        return False
    return bool(find_failed_snapshot(operation))


def _can_retry(operation: Operation) -> bool:
    if not operation.is_over or operation.state == OperationState.SUCCEEDED:
        return False
    if operation.remedy == DISCONNECT or operation.code in _NEED_NEW_COMPARISON:
        return False
    # An import's file is deleted when it ends.
    return (
        operation.kind != OperationKind.IMPORT_KEYS and operation.overtaken_by() is None
    )


def _row(operation: Operation) -> dict[str, Any]:
    return {
        "id": str(operation.pk),
        "kind": operation.kind,
        "cluster": operation.cluster_name,
        "state": operation.state,
        "code": operation.code,
        "explanation": translate_stored(operation.explanation),
        "actor": format_actor(operation.actor_name),
        "via": operation.via,
        "created_at": operation.created_at,
        "started_at": operation.started_at,
        "finished_at": operation.finished_at,
        "dismissed_at": operation.dismissed_at,
        "is_over": operation.is_over,
        "paused_at": operation.paused_at,
        "paused_by": format_actor(operation.pause_actor) if operation.paused_at else "",
        "is_undo": bool(operation.request.get("undo")),
        "is_rename": operation.is_rename,
        "is_cut_over": operation.is_cut_over,
        "variant": operation.variant,
    }


def _step(step: StepRecord, course: RolloutProgress) -> StepLine:
    return StepLine(
        seq=step.seq,
        kind=step.kind,
        target=step.target,
        host=step.host,
        cause=translate_stored(step.cause),
        state=step.state,
        message=_step_message(step),
        rollback=step.rollback,
        progress=step.progress,
        started_at=step.started_at,
        finished_at=step.finished_at,
        member=step.target if step.host and step.target in course.members else "",
    )


def _step_message(step: StepRecord) -> str:
    """Return the message, never empty on failure: pages would show the cause
    instead.
    """
    message = translate_stored(step.message)
    if step.state == StepState.FAILED and not message:
        return translate(say("It failed without a reason. See the log."))
    return message


def _line(event: Event) -> EventLine:
    return EventLine(
        number=event.number,
        at=event.at,
        level=event.level,
        code=event.code,
        message=translate_stored(event.text),
        step=event.step,
        data=event.data,
    )
