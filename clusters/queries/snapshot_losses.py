"""Recognize a snapshot that was taken after its cluster had lost data."""

from datetime import datetime

from django.db.models import QuerySet

from clusters.core.health.watermark import RevisionWatermark
from clusters.models import Observation, Snapshot
from clusters.models.snapshot import ORDER


def find_last_before_reset(row: Snapshot) -> Snapshot | None:
    """Return the last older snapshot, if `row` has reset data that nobody accepted."""
    observed = Observation.objects.filter(cluster__name=row.cluster_name).first()
    if observed is None or str(observed.cluster_id) != row.cluster_uuid:
        return None
    watermark = RevisionWatermark.from_facts(observed.cluster_facts)
    if not (watermark.went_back and _follows_reset(row, watermark)):
        return None
    earlier = _earlier(row).iterator()
    return next((one for one in earlier if not _follows_reset(one, watermark)), None)


def find_last_before_loss(row: Snapshot) -> Snapshot | None:
    """Like `find_last_before_reset`, but also for a sharp drop in keys."""
    previous = _earlier(row).first()
    has_dropped = previous is not None and previous.manifest.get("keys_dropped_at")
    return find_last_before_reset(row) or (previous if has_dropped else None)


def _earlier(row: Snapshot) -> QuerySet[Snapshot]:
    own = Snapshot.taken.filter(cluster_uuid=row.cluster_uuid, deleted_at=None)
    return own.alias(order=ORDER).filter(order__lt=row.ordered_at or row.taken_at)


def _follows_reset(row: Snapshot, watermark: RevisionWatermark) -> bool:
    """A snapshot may have the new data before a health check has seen it."""
    if row.taken_at >= datetime.fromisoformat(watermark.fell_at):
        return True
    last_seen = datetime.fromisoformat(watermark.seen_at)
    return row.taken_at > last_seen and row.revision < watermark.revision
