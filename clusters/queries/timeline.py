"""A cluster's metrics in a time range, with the operations and alerts in it."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db.models import Q
from django.utils import timezone

from clusters.core.metrics.series import Series
from clusters.models import Cluster
from clusters.models.operation import READ_ONLY_KINDS, OperationState
from clusters.queries.alerts.listing import AlertRow, alerts_between
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.metrics.history import metric_history
from clusters.queries.metrics.recent import ClusterMetrics, recent_metrics
from clusters.queries.operations.progress import OperationRow, operation_row

MAX_OPERATIONS = 100
MAX_ALERTS = 100


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberSeries:
    """One member's values, one for each of the timeline's `times`. None is a gap."""

    name: str
    series: Mapping[Series, list[float | None]]


@dataclass(frozen=True, kw_only=True, slots=True)
class Timeline:
    """Metrics at Unix `times`, `step` seconds apart; events are ordered newest first.

    `largest_member` has the sizes that health checks recorded before the first scrape.
    `is_truncated` means that the range has more operations or alerts than are listed.
    """

    start: datetime
    end: datetime
    step: int
    times: list[int]
    members: tuple[MemberSeries, ...]
    largest_member: Mapping[Series, list[float | None]]
    operations: tuple[OperationRow, ...]
    alerts: tuple[AlertRow, ...]
    is_truncated: bool


def cluster_timeline(name: str, length: timedelta) -> Timeline:
    """Return the timeline that ends now."""
    cluster, end = find_cluster(name), timezone.now()
    start = end - length
    history = metric_history(cluster, start, end)
    operations, has_more = _operations(cluster, start)
    alerts = alerts_between(name, start, end)[::-1]
    return Timeline(
        start=start,
        end=end,
        step=history.step,
        times=history.times,
        members=tuple(
            MemberSeries(name=member, series=series)
            for member, series in history.members.items()
        ),
        largest_member=history.largest_member,
        operations=operations,
        alerts=alerts[:MAX_ALERTS],
        is_truncated=has_more or len(alerts) > MAX_ALERTS,
    )


def latest_scrape(name: str) -> ClusterMetrics | None:
    """Return the cluster's latest scrape, or None before the first."""
    ids = list(Cluster.objects.filter(name=name).values_list("pk", flat=True))
    return next(iter(recent_metrics(ids).values()), None)


def is_routine(operation: OperationRow) -> bool:
    """Return whether this is a successful snapshot or verification."""
    has_succeeded = operation.state == OperationState.SUCCEEDED
    return has_succeeded and operation.kind in READ_ONLY_KINDS


def _operations(
    cluster: Cluster, start: datetime
) -> tuple[tuple[OperationRow, ...], bool]:
    """Return the operations that ran since `start`, and whether some are left out.

    Routine ones are left out first, or hourly snapshots would displace every change.
    """
    rows = (
        cluster.operations.filter(Q(finished_at=None) | Q(finished_at__gte=start))
        .exclude(started_at=None)
        .defer("plan")
        .order_by("-started_at", "-pk")
    )
    has_more = rows.count() > MAX_OPERATIONS
    if has_more:
        rows = rows.exclude(kind__in=READ_ONLY_KINDS, state=OperationState.SUCCEEDED)
    return tuple(map(operation_row, rows[:MAX_OPERATIONS])), has_more
