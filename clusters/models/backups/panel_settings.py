"""Record a cluster's panel settings, in its snapshots and when it is removed."""

from typing import Any

from django.db.models.functions import Now

from clusters.core.backups.panel_settings import PANEL_SETTINGS, PanelSettings
from clusters.core.maintenance import Window
from clusters.core.rollouts.fields import SCHEDULE_FIELDS
from clusters.models.cluster import Cluster
from clusters.models.operation import Operation


def read_panel_settings(name: str, cluster_uuid: str) -> dict[str, Any]:
    """Return them as they are stored; nothing unless the panel runs that cluster."""
    rows = Cluster.objects.filter(name=name).select_related(
        "snapshot_schedule", "maintenance_window", "auto_defragmentation"
    )
    cluster = rows.first()
    if cluster is None or str(cluster.pk) != cluster_uuid or not cluster.is_managed:
        return {}
    schedule = getattr(cluster, "snapshot_schedule", None)
    window = getattr(cluster, "maintenance_window", None)
    rule = getattr(cluster, "auto_defragmentation", None)
    return PanelSettings(
        schedule={n: getattr(schedule, n) for n in SCHEDULE_FIELDS} if schedule else {},
        window=window
        and Window(
            days=tuple(window.days),
            start=f"{window.start:%H:%M}",
            end=f"{window.end:%H:%M}",
            time_zone=window.time_zone,
        ),
        defragment=rule and (rule.percent, rule.min_bytes),
        replace_after=cluster.replace_after,
        free_space_days=cluster.free_space_days,
        is_protected=cluster.is_protected,
        left_out=_find_left_out(cluster),
    ).as_json()


def keep_last_settings(operation: Operation) -> None:
    """Store them with the removal: they may have changed since the last snapshot."""
    pk = str(operation.cluster_id)
    if settings := read_panel_settings(operation.cluster_name, pk):
        operation.request |= {PANEL_SETTINGS: settings | {"cluster_uuid": pk}}
        Operation.objects.filter(pk=operation.pk).update(request=operation.request)


def _find_left_out(cluster: Cluster) -> tuple[str, ...]:
    spec = cluster.to_spec()
    found = {
        "no_schedule": not hasattr(cluster, "snapshot_schedule"),
        "repair_paused": cluster.is_repair_paused,
        "names": any(
            one.aliases or not one.name.removeprefix("etcd").isdecimal()
            for one in spec.peers
        ),
        "network": spec.network,
        "proxies": spec.proxies,
        "silences": cluster.silences.filter(ends_at__gt=Now()).exists(),
        "dismissals": cluster.checkup_dismissals.exists(),
    }
    return tuple(name for name, has in found.items() if has)
