"""Find members whose data differs from the rest, which etcd does not notice."""

from typing import Any
from uuid import UUID

from django.db.models import QuerySet

from clusters.core.backups.manifest import Manifest, get_divergent_members
from clusters.core.external.members import member_specs
from clusters.core.external.snapshots import recorded_members
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.compiled import compiled_once
from clusters.models.operation import OperationKind, OperationState

# After these operations, a member has a different copy of the data.
_REPLACES_DATA = (
    OperationKind.REPLACE,
    OperationKind.RESTORE,
    OperationKind.RECOVER,
    OperationKind.REMOVE,
    OperationKind.RESIZE,
    OperationKind.MOVE,
)


def find_divergent_members(cluster: Cluster) -> tuple[str, ...]:
    """Return the members whose hash differed in the newest snapshot.

    Every snapshot compares the members: hourly with the default schedule.
    """
    manifest, taken_at = next(iter(_newest(cluster.pk)), (None, None))
    divergent = get_divergent_members(Manifest.from_json(manifest)) if manifest else ()
    if not divergent:
        return ()
    since = Operation.objects.filter(
        cluster=cluster,
        kind__in=_REPLACES_DATA,
        state=OperationState.SUCCEEDED,
        finished_at__gt=taken_at,
    )
    return () if since.exists() else divergent


def find_divergent_ids(cluster: Cluster) -> set[str]:
    """Return the same for an external cluster, by ID: a rebuilt member has another."""
    for stored, _ in _newest(cluster.pk):
        manifest = Manifest.from_json(stored)
        names = get_divergent_members(manifest)
        members = member_specs(recorded_members(manifest.external))
        return {member.etcd_id for member in members if member.name in names}
    return set()


@compiled_once
def _newest(cluster_id: UUID) -> QuerySet[Snapshot, Any]:
    snapshots = Snapshot.taken.filter(cluster_uuid=str(cluster_id), deleted_at=None)
    return snapshots.values_list("manifest", "taken_at")[:1]
