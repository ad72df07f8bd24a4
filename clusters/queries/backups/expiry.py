"""Predict when retention deletes snapshots."""

from collections import defaultdict
from collections.abc import Collection
from datetime import UTC, datetime

from django.utils import timezone

from clusters.core.backups.retention import RetentionEntry, predict_expiry
from clusters.models import Snapshot, SnapshotSchedule


def expiry_times(clusters: Collection[str]) -> dict[str, datetime]:
    """Return expiry times by snapshot key, for these existing clusters."""
    taken: dict[str, list[RetentionEntry]] = defaultdict(list)
    for row in Snapshot.objects.filter(cluster_uuid__in=clusters, deleted_at=None):
        taken[row.cluster_uuid].append(row.as_taken())
    foreign = Snapshot.objects.filter(
        cluster_uuid__in=clusters, copies__is_foreign=True
    )
    permanent = set(foreign.values_list("key", flat=True))
    now = timezone.now().timestamp()
    return {
        key: datetime.fromtimestamp(int(at), UTC)
        for one in SnapshotSchedule.objects.filter(
            cluster__pk__in=clusters, is_stale=False
        )
        for key, at in predict_expiry(
            taken[str(one.pk)], one.rule, one.hours, now
        ).items()
        if key not in permanent
    }
