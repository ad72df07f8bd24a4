"""What leads to a migration: its operation and its possible targets."""

from clusters.core.spec import HostKind
from clusters.models import Cluster, ClusterMigration


def find_migration_target(operation_id: str) -> str | None:
    """Return the target of the migration whose last rehearsal or cut-over this is."""
    rows = ClusterMigration.objects.filter(operation=operation_id)
    return rows.values_list("target__name", flat=True).first()


def list_targets() -> list[str]:
    """Return the managed clusters that are no discovery store and no target yet."""
    rows = Cluster.objects.filter(serves="", migration_in=None).order_by("name")
    return list(
        rows.exclude(host_kind=HostKind.EXTERNAL).values_list("name", flat=True)
    )
