"""Predict when retention deletes snapshots."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from datetime import UTC, datetime

from django.utils import timezone

from clusters.core.backups.retention import RetentionEntry, predict_expiry
from clusters.core.text import Text, say
from clusters.models import Snapshot, SnapshotSchedule
from clusters.models.change_log import load_window
from clusters.models.snapshot import find_lost_keys


def expiry_times(clusters: Collection[str]) -> dict[str, datetime]:
    """Return expiry times by snapshot key, for these existing clusters."""
    taken: dict[str, list[RetentionEntry]] = defaultdict(list)
    rows = Snapshot.objects.filter(cluster_uuid__in=clusters, deleted_at=None)
    lost = find_lost_keys(rows)
    for row in rows:
        taken[row.cluster_uuid].append(row.to_retention_entry(is_lost=row.key in lost))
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


def explain_overdue(
    rows: Collection[Snapshot], expiry: Mapping[str, datetime]
) -> dict[str, Text]:
    """Return by key why retention keeps the snapshots whose time is up."""
    now = timezone.now()
    overdue = [row for row in rows if row.key in expiry and expiry[row.key] <= now]
    recorded = {row.cluster_uuid for row in overdue if row.manifest.get("change_log")}
    bases = {key for cluster in recorded for key in load_window(cluster).retained_keys}
    return {
        row.key: say("kept for continuous backup")
        if row.key in bases
        else say("expires once it is no longer needed")
        for row in overdue
    }
