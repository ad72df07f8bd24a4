"""Give a migration's target the source's settings for backups and maintenance."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from django.db.models import QuerySet

from clusters.core.maintenance import DEFAULT_MIN_BYTES, DEFAULT_PERCENT
from clusters.core.text import Text, say
from clusters.models.change_log import ChangeRecorder
from clusters.models.cluster import Cluster
from clusters.models.maintenance import AutoDefragmentation, MaintenanceWindow
from clusters.models.snapshot_schedule import SnapshotSchedule

_SETTINGS: dict[Any, tuple[Text, tuple[str, ...]]] = {
    SnapshotSchedule: (
        say("the snapshot schedule"),
        (
            *("hours", "hourly", "daily", "weekly"),
            *("continuous", "window_hours", "upload_seconds"),
        ),
    ),
    MaintenanceWindow: (
        say("the maintenance window"),
        ("days", "start", "end", "time_zone"),
    ),
    AutoDefragmentation: (
        say("automatic defragmentation"),
        ("percent", "min_bytes", "accepts_unknown_disk"),
    ),
}


class DifferentSetting(NamedTuple):
    """A setting with the source's `values` and the target's `own`.

    It `is_carried` unless a user has set it on the target.
    """

    model: Any
    label: Text
    values: dict[str, Any]
    own: dict[str, Any]
    is_carried: bool


def compare_settings(source: Cluster, target: Cluster) -> Iterator[DifferentSetting]:
    for model, (label, fields) in _SETTINGS.items():
        wanted = model.objects.filter(cluster=source).values(*fields).first()
        own = model.objects.filter(cluster=target)
        if wanted == (found := own.values(*fields).first()):
            continue
        is_unset = _is_unset(own)
        if wanted or not is_unset:
            is_carried = bool(wanted and is_unset)
            yield DifferentSetting(model, label, wanted or {}, found or {}, is_carried)


def _is_unset(own: QuerySet[Any]) -> bool:
    """Return whether the target has the setting as a new cluster does."""
    if own.model is SnapshotSchedule:
        return own.filter(version=0).exists()
    if own.model is AutoDefragmentation:
        own = own.exclude(
            percent=DEFAULT_PERCENT,
            min_bytes=DEFAULT_MIN_BYTES,
            accepts_unknown_disk=False,
        )
    return not own.exists()


def carry_settings(source: Cluster, target: Cluster) -> None:
    for one in compare_settings(source, target):
        if one.is_carried:
            row, _ = one.model.objects.update_or_create(one.values, cluster=target)
            if one.values.get("continuous"):
                ChangeRecorder.objects.get_or_create(schedule=row)
