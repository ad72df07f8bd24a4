"""Lease clusters to recorder processes, and start a worker's process when needed."""

import uuid
from datetime import timedelta

from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from clusters.engine import routing, wiring
from clusters.engine.backups.background_process import start_background_process
from clusters.engine.lease.owner import is_dead, owner_of
from clusters.models import ChangeRecorder

LEASE_DURATION = timedelta(seconds=20)
_MODULE = "clusters.engine.change_log.process"
_IS_EXPIRED = Q(busy_until=None) | Q(busy_until__lt=Now())


def start_recorder(supervisor: int) -> None:
    """Start a process, which exits with `supervisor`, if a cluster has no recorder."""
    if not ChangeRecorder.objects.exists() or not (free := _find_free()).exists():
        return
    worker, reservation = owner_of(supervisor), f"starting-{uuid.uuid4()}"
    held = ChangeRecorder.objects.filter(worker=worker).exclude(_IS_EXPIRED)
    if any(not is_dead(row.owner) for row in held):
        return  # that process takes further clusters by itself
    if wiring.get_snapshot_catalog().is_usable() and ChangeRecorder.hold(
        free, LEASE_DURATION, owner=reservation, worker=worker
    ):
        start_background_process(_MODULE, supervisor, reservation)


def claim_clusters(owner: str, worker: str, reservation: str) -> list[ChangeRecorder]:
    """Lease the free and the reserved clusters, and return all that `owner` has."""
    for rows in (_find_free(), ChangeRecorder.objects.filter(owner=reservation)):
        if rows.exists():
            ChangeRecorder.hold(rows, LEASE_DURATION, owner=owner, worker=worker)
    return list(ChangeRecorder.objects.filter(owner=owner).select_related("schedule"))


def _find_free() -> QuerySet[ChangeRecorder]:
    rows = ChangeRecorder.objects.exclude(routing.on_foreign_host("schedule__cluster"))
    owners = set(ChangeRecorder.objects.values_list("owner", flat=True))
    return rows.filter(_IS_EXPIRED | Q(owner__in=filter(is_dead, owners)))
