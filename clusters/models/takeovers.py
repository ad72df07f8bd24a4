"""The refusal of changes to a cluster that another panel has taken over."""

from clusters.core.errors import ConflictError
from clusters.core.takeover.records import CAUSE, CODE, advice_for
from clusters.models.cluster import Cluster


def find_new_manager(name: str) -> str:
    """Return the ID of the panel that has taken the cluster over, or ""."""
    rows = Cluster.objects.filter(name=name)
    return rows.values_list("taken_over_by", flat=True).first() or ""


def require_not_taken_over(name: str) -> None:
    """Raise ConflictError if another panel manages the cluster now."""
    if manager := find_new_manager(name):
        raise ConflictError(CAUSE, code=CODE, advice=advice_for(name, manager))
