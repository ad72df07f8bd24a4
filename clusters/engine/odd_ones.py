"""Members that answer with other data than the rest: etcd itself does not notice."""

from clusters.core.snapshots import Manifest, get_divergent_members
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.operation import OperationKind, OperationState

# After them a member has another copy.
_REPLACES_DATA = (
    OperationKind.REPLACE,
    OperationKind.RESTORE,
    OperationKind.RECOVER,
    OperationKind.REMOVE,
    OperationKind.RESIZE,
)


def find_divergent_members(cluster: Cluster) -> tuple[str, ...]:
    """As each snapshot compares them, which is every hour where there is a schedule."""
    snapshots = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    newest = snapshots.order_by("-taken_at").first()
    divergent = (
        get_divergent_members(Manifest.from_json(newest.manifest)) if newest else ()
    )
    if newest is None or not divergent:
        return ()
    since = Operation.objects.filter(
        cluster=cluster,
        kind__in=_REPLACES_DATA,
        state=OperationState.SUCCEEDED,
        finished_at__gt=newest.taken_at,
    )
    return () if since.exists() else divergent
