"""The results of recovery drills, their due times and their download sizes."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any
from uuid import UUID

from django.db.models import F, Q, QuerySet, Window
from django.db.models.functions import RowNumber
from django.utils import timezone

from clusters.core.backups.drill import DrillReport
from clusters.models import (
    ChangeSegment,
    Cluster,
    DrillResult,
    DrillState,
    Place,
    Snapshot,
)
from clusters.models.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.drill import find_copied
from clusters.models.snapshot import ORDER
from clusters.queries.cluster_rows import find_cluster


@dataclass(frozen=True, kw_only=True, slots=True)
class DrillRecord:
    """One ended drill. Its operation, cluster and destination may no longer exist."""

    id: int
    operation: str
    cluster: str
    cluster_uuid: str
    destination: str
    finished_at: datetime
    actor: str
    is_scheduled: bool
    report: DrillReport


@dataclass(frozen=True, kw_only=True, slots=True)
class DrillStatus:
    """A cluster at one destination. `next_due_at` may have passed."""

    destination: str
    is_weekly: bool
    has_copies: bool
    last: DrillRecord | None
    next_due_at: datetime | None
    download_bytes: int


def drill_record(row: DrillResult) -> DrillRecord:
    return DrillRecord(
        id=row.pk,
        operation=str(row.operation_id),
        cluster=row.cluster_name,
        cluster_uuid=row.cluster_uuid,
        destination=row.destination,
        finished_at=row.finished_at,
        actor=row.actor_name,
        is_scheduled=row.is_scheduled,
        report=row.report,
    )


def find_drill_record(operation_id: UUID | str) -> DrillRecord | None:
    row = DrillResult.objects.filter(operation_id=operation_id).first()
    return drill_record(row) if row else None


def drill_history(
    *,
    cluster: str = "",
    destination: str = "",
    since: datetime | None = None,
    until: datetime | None = None,
    scope: ClusterScope = ALL_CLUSTERS,
) -> QuerySet[DrillResult]:
    """Select results, the newest first. `cluster` is a UUID, or a name now or then."""
    rows = scope.filter(DrillResult.objects.all(), "cluster_uuid")
    if cluster:
        named = Cluster.objects.filter(name=cluster).values_list("pk", flat=True)
        keys = [cluster, *map(str, named)]
        rows = rows.filter(Q(cluster_name=cluster) | Q(cluster_uuid__in=keys))
    where = {
        "destination": destination,
        "finished_at__gte": since,
        "finished_at__lt": until,
    }
    return rows.filter(**{name: value for name, value in where.items() if value})


def drill_list(
    *, limit: int, before: int | None = None, **filters: Any
) -> tuple[list[DrillRecord], int | None]:
    """Return a page of `drill_history`, and the `before` of the next one, if any."""
    rows = drill_history(**filters)
    found = list((rows.filter(pk__lt=before) if before else rows)[: limit + 1])
    cursor = found[limit - 1].pk if found[limit:] else None
    return list(map(drill_record, found[:limit])), cursor


def drill_statuses(cluster_name: str) -> list[DrillStatus]:
    """Return the cluster's status at each destination."""
    if not (places := list(Place.objects.all())):
        return []
    cluster = find_cluster(cluster_name)
    key = str(cluster.pk)
    states = {
        one.place_id: one for one in cluster.drill_states.select_related("result")
    }
    copied, size = find_copied([key]), _estimate_download([key])
    statuses = []
    for place in places:
        state = states.get(place.pk) or DrillState()
        state.cluster, state.place = cluster, place
        schedule = state.schedule if state.pair in copied else None
        due = schedule.next_start(timezone.now().timestamp()) if schedule else 0
        status = DrillStatus(
            destination=place.name,
            is_weekly=place.has_weekly_drill,
            has_copies=state.pair in copied,
            last=drill_record(state.result) if state.result else None,
            next_due_at=datetime.fromtimestamp(due, UTC) if due else None,
            download_bytes=size,
        )
        statuses.append(status)
    return statuses


def weekly_drill_bytes(scope: ClusterScope = ALL_CLUSTERS) -> int:
    """Estimate what one drill of every cluster downloads from any one destination."""
    rows = scope.filter(Cluster.objects.filter(taken_over_by=""), "pk")
    return _estimate_download([str(pk) for pk in rows.values_list("pk", flat=True)])


def _estimate_download(keys: Collection[str]) -> int:
    """Add up each cluster's newest snapshot and the segments that follow it."""
    rank = Window(RowNumber(), partition_by=F("cluster_uuid"), order_by=ORDER.desc())
    own = Snapshot.taken.filter(cluster_uuid__in=keys, deleted_at=None)
    newest = list(own.annotate(rank=rank).filter(rank=1))
    bases = {
        s.cluster_uuid: s.taken_at.timestamp()
        for s in newest
        if s.manifest.get("change_log")
    }
    segments = ChangeSegment.objects.filter(
        cluster_uuid__in=list(bases),
        deleted_at=None,
        until__gte=min(bases.values(), default=0),
    )
    return sum(one.size for one in newest) + sum(
        size
        for key, until, size in segments.values_list("cluster_uuid", "until", "size")
        if until >= bases[key]
    )
