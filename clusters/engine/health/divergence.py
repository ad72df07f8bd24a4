"""Find members whose data differs from the rest, which etcd does not notice."""

from collections.abc import Mapping
from typing import Any
from uuid import UUID

from django.db.models import QuerySet

from clusters.core.backups.manifest import Manifest, get_divergent_members
from clusters.core.external.members import member_specs
from clusters.core.external.snapshots import recorded_members
from clusters.core.health.detection import NO_DIVERGENCE, Divergence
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
    return tuple(find_divergence(cluster).members)


def find_divergence(cluster: Cluster) -> Divergence:
    """Return how the members' hashes differed in the newest snapshot.

    Every snapshot compares the members: hourly with the default schedule.
    """
    manifest, taken_at = next(iter(_newest(cluster.pk)), (None, None))
    found = _read(Manifest.from_json(manifest)) if manifest else NO_DIVERGENCE
    if found == NO_DIVERGENCE:
        return found
    since = Operation.objects.filter(
        cluster=cluster,
        kind__in=_REPLACES_DATA,
        state=OperationState.SUCCEEDED,
        finished_at__gt=taken_at,
    )
    return NO_DIVERGENCE if since.exists() else found


def find_external_divergence(
    cluster: Cluster, names_by_id: Mapping[str, str]
) -> Divergence:
    """Return the same for an external cluster, with the members' current names.

    They are matched by ID, because a rebuilt member keeps only its name.
    """
    for stored, _ in _newest(cluster.pk):
        manifest = Manifest.from_json(stored)
        names, no_majority = _read(manifest)
        members = member_specs(recorded_members(manifest.external))
        ids = {member.etcd_id for member in members if member.name in names}
        current = [name for key, name in names_by_id.items() if key in ids]
        return Divergence(current, no_majority)
    return NO_DIVERGENCE


def _read(manifest: Manifest) -> Divergence:
    return Divergence(get_divergent_members(manifest), manifest.no_majority)


@compiled_once
def _newest(cluster_id: UUID) -> QuerySet[Snapshot, Any]:
    snapshots = Snapshot.taken.filter(cluster_uuid=str(cluster_id), deleted_at=None)
    return snapshots.values_list("manifest", "taken_at")[:1]
