"""Record the growth of a cluster's database as downsampled history."""

import uuid
from collections.abc import Collection, Mapping
from datetime import UTC, datetime

from django.db.models import Q
from django.utils import timezone

from clusters.core.health.space import DAY, RESOLUTIONS, SpaceUsage
from clusters.models import SpaceSample


def is_due(last_check: datetime | None) -> bool:
    """Return whether this is the first check in the current five minutes."""
    now = timezone.now().timestamp()
    return not last_check or DAY.slot(last_check.timestamp()) != DAY.slot(now)


def store(spaces: Mapping[uuid.UUID, SpaceUsage]) -> None:
    """Store a sample for each cluster ID.

    If two workers store the same sample, the first one counts.
    """
    if not spaces:
        return
    now = timezone.now().timestamp()
    rows = (
        SpaceSample(
            cluster_id=cluster_id,
            every=resolution.every,
            at=_to_datetime(resolution.slot(now)),
            size=space.size,
            in_use=space.in_use,
        )
        for cluster_id, space in spaces.items()
        for resolution in RESOLUTIONS
    )
    SpaceSample.objects.bulk_create(rows, ignore_conflicts=True)


def delete_expired(cluster_ids: Collection[uuid.UUID]) -> None:
    if not cluster_ids:
        return
    now, expired = timezone.now().timestamp(), Q()
    for resolution in RESOLUTIONS:
        expired |= Q(every=resolution.every, at__lt=_to_datetime(now - resolution.kept))
    SpaceSample.objects.filter(expired, cluster__in=cluster_ids).delete()


def _to_datetime(seconds: float) -> datetime:
    return datetime.fromtimestamp(seconds, UTC)
