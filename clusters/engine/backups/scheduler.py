"""Start scheduled snapshots and their daily verification by a test restore."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from django.db import IntegrityError, transaction
from django.db.models import Max
from django.utils import timezone

from clusters.core.text import Text, say
from clusters.engine import routing
from clusters.models import Cluster, Event, Operation, Snapshot, SnapshotSchedule
from clusters.models.event import LogLine
from clusters.models.operation import (
    ACTIVE_STATES,
    FAILED_STATES,
    READ_ONLY_KINDS,
    OperationKind,
    Via,
)

# Automatic runs are dropped from the history, after a delay in case one is being read.
_HISTORY_LIFETIME = timedelta(minutes=10)
_RETRY_AFTER_FAILURE = timedelta(hours=1)
# A user has acknowledged the failure.
_RETRY_AFTER_DISMISSAL = timedelta(days=1)
_RETRY_AFTER_PREEMPTION = timedelta(minutes=1)
_VERIFY_INTERVAL = timedelta(days=1)


def start_due_snapshots() -> int:
    """Start the snapshots that are due and return their count."""
    now = timezone.now()
    automatic = Operation.objects.filter(kind__in=READ_ONLY_KINDS, via=Via.PANEL)
    automatic.exclude(state__in=(*ACTIVE_STATES, *FAILED_STATES)).filter(
        finished_at__lt=now - _HISTORY_LIFETIME
    ).delete()
    due = [row.cluster for row in _schedules() if _is_due(row, now)]
    reason = say("A snapshot is due.")
    return sum(
        _start_operation(cluster, OperationKind.SNAPSHOT, {}, reason) for cluster in due
    )


def start_due_verification() -> int:
    """Start at most one verification at a time: each briefly runs its own etcd."""
    active = Operation.objects.filter(kind=OperationKind.PROVE, state__in=ACTIVE_STATES)
    # One on another worker's machine may wait for as long as that worker is absent.
    if active.exclude(routing.foreign_operations()).exists():
        return 0
    now = timezone.now()
    for row in _schedules():
        newest = _find_snapshot_to_verify(row.cluster, now)
        if newest is None or not _may_try(row.cluster, OperationKind.PROVE, now):
            continue
        if routing.find_host_of_cluster(row.cluster.pk):
            continue
        reason = say("The last test restore was more than a day ago.")
        if _start_operation(
            row.cluster, OperationKind.PROVE, {"snapshot": newest.key}, reason
        ):
            return 1
    return 0


def _schedules() -> list[SnapshotSchedule]:
    return list(SnapshotSchedule.objects.select_related("cluster__observation"))


def _is_due(schedule: SnapshotSchedule, now: datetime) -> bool:
    """Return whether a snapshot is due; the first is one interval after creation."""
    cluster = schedule.cluster
    snapshots = Snapshot.objects.filter(cluster_uuid=str(cluster.pk))
    last = snapshots.aggregate(at=Max("taken_at"))["at"] or cluster.created_at
    if now - last < timedelta(hours=schedule.hours) or not _is_serving(cluster):
        return False
    return _may_try(cluster, OperationKind.SNAPSHOT, now)


def _find_snapshot_to_verify(cluster: Cluster, now: datetime) -> Snapshot | None:
    """Return the newest local snapshot, unless one was verified within a day."""
    snapshots = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    if snapshots.filter(proven_at__gt=now - _VERIFY_INTERVAL).exists():
        return None
    return snapshots.filter(is_here=True).order_by("-taken_at").first()


def _may_try(cluster: Cluster, kind: OperationKind, now: datetime) -> bool:
    """Return whether the retry delay since the last attempt has passed."""
    latest = Operation.objects.filter(cluster=cluster, kind=kind).first()
    return latest is None or (
        latest.is_over and now - latest.created_at >= _get_retry_delay(latest)
    )


def _get_retry_delay(latest: Operation) -> timedelta:
    if latest.state not in FAILED_STATES:
        return _RETRY_AFTER_PREEMPTION
    return _RETRY_AFTER_DISMISSAL if latest.dismissed_at else _RETRY_AFTER_FAILURE


def _is_serving(cluster: Cluster) -> bool:
    """Return whether the cluster serves.

    A down cluster is already reported, and its existing snapshots are what matters.
    """
    observation = getattr(cluster, "observation", None)
    return observation is not None and bool(observation.facts.get("serving"))


def _start_operation(
    cluster: Cluster, kind: OperationKind, request: Mapping[str, Any], reason: Text
) -> bool:
    """Start the operation even if repair is paused: it changes no member."""
    earlier = Operation.objects.filter(
        cluster=cluster, kind=kind, via=Via.PANEL, state__in=FAILED_STATES
    )
    try:
        with transaction.atomic():
            earlier.delete()  # report a failure once, not every hour
            operation = Operation.open_for(
                cluster,
                kind,
                {"name": cluster.name, **request},
                actor_name="etcdpanel",
                via=Via.PANEL,
            )
            Event.first(operation, LogLine(code=f"{kind}_due", text=reason))
    except IntegrityError:  # another operation is active
        return False
    return True
