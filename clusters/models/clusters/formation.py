"""What the panel's records prove about whether a cluster has formed."""

from django.db.models import Q

from clusters.core.etcd.topology import quorum
from clusters.core.health.write_blockers import WRITES_BLOCKED
from clusters.core.plan import StepKind
from clusters.models.cluster import Cluster
from clusters.models.operation import Operation, OperationKind, OperationState
from clusters.models.revision_time import RevisionTime
from clusters.models.step import StepRecord


def has_formed(cluster: Cluster) -> bool:
    """Return whether the cluster was adopted or successfully created.

    A create that failed only its write check counts too.
    """
    creates = Operation.objects.filter(cluster=cluster, kind=OperationKind.CREATE)
    return (
        bool(cluster.adopted)
        or creates.filter(
            Q(state=OperationState.SUCCEEDED) | Q(code=WRITES_BLOCKED)
        ).exists()
    )


def was_never_seen_serving(cluster: Cluster) -> bool:
    """Return whether its create is unfinished, and no health check saw a revision."""
    creates = cluster.operations.filter(kind=OperationKind.CREATE)
    return (
        creates.exists()
        and not has_formed(cluster)
        and not RevisionTime.objects.filter(cluster=cluster).exists()
    )


def has_never_formed(cluster: Cluster) -> bool:
    """Return whether too few members were ever started to acknowledge a write."""
    if not was_never_seen_serving(cluster):
        return False
    starts = StepRecord.objects.filter(
        operation__cluster=cluster, kind=StepKind.START_MEMBER, started_at__isnull=False
    )
    started = set(starts.values_list("target", flat=True))
    return len(started) < quorum(len(cluster.to_spec().voters))
