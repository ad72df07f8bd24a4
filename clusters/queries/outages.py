"""Which of the panel's own components are down."""

from datetime import datetime, timedelta
from typing import NamedTuple

from django.db.models import F, Q, QuerySet
from django.db.models.functions import Now

from clusters.core.alerts.panel_outages import CONFIRM_SECONDS, Component, PanelOutage
from clusters.core.text import Text
from clusters.models import AlertEvaluation, Installation, Operation, Outage
from clusters.models.compiled import compiled_once
from clusters.queries.texts import translate

# A worker stores an evaluation every 10 s, and runs a periodic task every 5 to 15 s.
WORKER_SILENCE = timedelta(seconds=45)
_RECENT = (Now() - WORKER_SILENCE, Now() + WORKER_SILENCE)


class OutageNotice(NamedTuple):
    """An outage in the active language."""

    component: Component
    cause: str
    effect: str
    next_step: str


def describe_outages() -> list[OutageNotice]:
    return [
        OutageNotice(
            each.component, *map(translate, (each.cause, each.effect, each.next_step))
        )
        for each in current_outages().values()
    ]


def current_outages() -> dict[Component, PanelOutage]:
    """Return the failures that have lasted longer than a restart, in one query."""
    return {
        Component(row.pk): PanelOutage(
            Component(row.pk), Text.from_json(row.cause), Text.from_json(row.next_step)
        )
        for row in _confirmed()
    }


@compiled_once
def _confirmed() -> QuerySet[Outage]:
    confirmed_at = F("started_at") + timedelta(seconds=CONFIRM_SECONDS)
    return Outage.recent().filter(checked_at__gte=confirmed_at).order_by("pk")


def have_workers_stopped() -> bool:
    """Return whether no worker is active. A new panel still awaits its first one."""
    is_overdue = AlertEvaluation.objects.exclude(evaluated_at__range=_RECENT).exists()
    return is_overdue and not has_run_task_recently()


def recent_worker_activity() -> datetime | None:
    """Return when a worker was last active, or None if that is not recent."""
    evaluations = AlertEvaluation.objects.filter(evaluated_at__range=_RECENT)
    tasks = Installation.objects.filter(last_task_at__range=_RECENT)
    times = (
        *evaluations.values_list("evaluated_at", flat=True),
        *tasks.values_list("last_task_at", flat=True),
    )
    return max(filter(None, times), default=None)


def has_run_task_recently(seconds_ahead: float = 0) -> bool:
    """With `seconds_ahead`, return whether the last task will still be recent then."""
    oldest = Now() - (WORKER_SILENCE - timedelta(seconds=seconds_ahead))
    return Installation.objects.filter(
        last_task_at__range=(oldest, _RECENT[1])
    ).exists()


def has_live_worker(operation_id: str) -> bool:
    """Return whether a worker holds the operation, or has just rescheduled it."""
    is_live = Q(lease_until__gt=Now()) | Q(owner="", next_run_at__range=_RECENT)
    started = Operation.objects.exclude(started_at=None)
    return started.filter(is_live, pk=operation_id).exists()
