"""Write samples to the chunks of every resolution, and delete expired chunks."""

import uuid
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from django.db.models import Q, QuerySet

from clusters.core.health.space import Resolution
from clusters.core.metrics import chunks
from clusters.core.metrics.downsampling import (
    RESOLUTIONS,
    Points,
    add_samples,
    covered_slots,
)
from clusters.core.metrics.series import Sample
from clusters.models import Cluster, MetricChunk, MetricScrape

# Rows per statement, so that SQLite's write lock is held briefly.
_BATCH = 500


def build_chunks(
    cluster_id: uuid.UUID, samples: Mapping[str, Sequence[Sample]]
) -> list[MetricChunk]:
    """Return the unsaved chunks that result from adding each member's samples."""
    everyone = [sample for own in samples.values() for sample in own]
    if not everyone:
        return []
    touched = Q()
    for resolution in RESOLUTIONS:
        touched |= Q(every=resolution.every, start__in=_starts(everyone, resolution))
    stored: dict[tuple[str, int], dict[int, bytes]] = defaultdict(dict)
    rows = MetricChunk.objects.filter(touched, cluster=cluster_id)
    for name, every, start, data in rows.values_list(
        "member_name", "every", "start", "data"
    ):
        stored[name, every][start] = bytes(data)
    changed: list[MetricChunk] = []
    for resolution in RESOLUTIONS:
        for name, own in samples.items():
            starts = _starts(own, resolution)
            points = _decode(stored[name, resolution.every], starts, resolution)
            add_samples(points, own, resolution)
            changed += (
                MetricChunk(
                    cluster_id=cluster_id,
                    member_name=name,
                    every=resolution.every,
                    start=start,
                    data=chunks.encode(points, start, resolution),
                )
                for start in starts
            )
    return changed


def _decode(
    stored: Mapping[int, bytes], starts: Iterable[int], resolution: Resolution
) -> Points:
    points: Points = {}
    for start in stored.keys() & starts:
        points |= chunks.decode(stored[start], start, resolution)
    return points


def save_chunks(changed: Sequence[MetricChunk]) -> None:
    MetricChunk.objects.bulk_create(
        changed,
        update_conflicts=True,
        unique_fields=["cluster", "every", "start", "member_name"],
        update_fields=["data"],
    )


def _starts(samples: Iterable[Sample], resolution: Resolution) -> set[int]:
    return {
        chunks.chunk_start(slot, resolution)
        for sample in samples
        for slot in covered_slots(sample, resolution)
    }


def delete_expired(now: float) -> None:
    """Delete the chunks past their retention, and the rows of deleted clusters."""
    for resolution in RESOLUTIONS:
        oldest = chunks.chunk_start(now - resolution.kept, resolution)
        _delete(MetricChunk.objects.filter(every=resolution.every, start__lt=oldest))
    clusters = Cluster.objects.values("pk")
    _delete(MetricScrape.objects.exclude(cluster__in=clusters))
    _delete(MetricChunk.objects.exclude(cluster__in=clusters))


def _delete(rows: QuerySet[Any]) -> None:
    while ids := list(rows.values_list("pk", flat=True)[:_BATCH]):
        rows.model.objects.filter(pk__in=ids).delete()
