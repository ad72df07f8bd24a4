"""The panel settings that a cluster inherits from the deleted one that it replaces."""

from dataclasses import replace

from clusters.core.backups.panel_settings import (
    NOT_RECORDED,
    PANEL_SETTINGS,
    PanelSettings,
)
from clusters.core.errors import Problem, advisory_problem
from clusters.models import ApiToken, Cluster, Operation, Snapshot
from clusters.models.maintenance import get_zone_names
from clusters.queries.backups.schedules import schedule_problems


def is_deleted(row: Snapshot) -> bool:
    """Return whether the old cluster is gone, so the new one takes its clients."""
    same_name = Cluster.objects.filter(name=row.cluster_name)
    return row.cluster_uuid not in map(str, same_name.values_list("pk", flat=True))


def find_former_settings(row: Snapshot) -> PanelSettings | None:
    """Return the last known ones, whichever of the cluster's snapshots is restored."""
    if not _replaces_managed(row):
        return None
    removals = Operation.objects.filter(
        cluster_name=row.cluster_name,
        **{f"request__{PANEL_SETTINGS}__cluster_uuid": row.cluster_uuid},
    )
    snapshots = Snapshot.objects.filter(
        cluster_uuid=row.cluster_uuid,
        is_point_in_time=False,
        manifest__has_key=PANEL_SETTINGS,
    )
    if removal := removals.order_by("created_at").last():
        stored = removal.request[PANEL_SETTINGS]
    else:
        stored = (snapshots.first() or row).manifest.get(PANEL_SETTINGS)
    if not stored:
        return None
    found = PanelSettings.from_json(stored, get_zone_names())
    return replace(found, schedule={}) if schedule_problems(found.schedule) else found


def former_settings_notes(row: Snapshot) -> list[Problem]:
    if not _replaces_managed(row):
        return []
    text = NOT_RECORDED
    if found := find_former_settings(row):
        scopes = ApiToken.objects.values_list("cluster_uuids", flat=True)
        if any(row.cluster_uuid in (scope or ()) for scope in scopes):
            found = replace(found, left_out=(*found.left_out, "tokens"))
        text = found.describe()
    return [advisory_problem("name", "former_settings", text)]


def _replaces_managed(row: Snapshot) -> bool:
    is_foreign = row.manifest.get("uploaded") or row.manifest.get("external")
    return not is_foreign and is_deleted(row)
