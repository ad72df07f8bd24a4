"""The restores that have replaced a cluster's data."""

from typing import NamedTuple

from django.db.models import QuerySet

from clusters.core.plan import StepKind
from clusters.models.cluster import Cluster
from clusters.models.operation import Operation, OperationKind
from clusters.models.step import StepState


class LastRestore(NamedTuple):
    """The last restore other than an undo. An odd number of undos leaves it undone."""

    operation: Operation | None
    is_undone: bool


def committed_restores(cluster: Cluster) -> QuerySet[Operation]:
    """Return the restores, undos and cut-overs that replaced data, latest first."""
    restores = Operation.objects.filter(
        cluster=cluster,
        kind=OperationKind.RESTORE,
        steps__kind=StepKind.COMMIT_DATA,
        steps__state=StepState.SUCCEEDED,
    )
    return restores.distinct().defer("plan", "evidence").order_by("-created_at")


def find_last_cut_over(cluster: Cluster) -> Operation | None:
    return committed_restores(cluster).filter(request__has_key="migration").first()


def find_last_restore(cluster: Cluster) -> LastRestore:
    is_undone = False
    for operation in committed_restores(cluster):
        if not operation.request.get("undo"):
            return LastRestore(operation, is_undone)
        is_undone = not is_undone
    return LastRestore(None, is_undone)
