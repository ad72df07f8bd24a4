"""Detect that compaction and defragmentation cannot free space."""

from clusters.core.health.space import NEARLY_FULL, SpaceUsage
from clusters.core.plan import StepKind
from clusters.models import Cluster, StepRecord

# A database that has just been defragmented still has a few free pages.
_DEFRAGMENTED = 0.98


def is_compacted(cluster: Cluster, space: SpaceUsage | None, revision: int) -> bool:
    """Return whether current keys alone nearly fill the database.

    Old revisions count as in use, so this is only known while no key has changed since
    the panel's last compaction.
    """
    if space is None or space.quota is None:
        return False
    if space.in_use < max(NEARLY_FULL * space.quota, _DEFRAGMENTED * space.size):
        return False
    steps = StepRecord.objects.filter(operation__cluster=cluster, kind=StepKind.COMPACT)
    last = steps.order_by("operation__created_at").last()
    return last is not None and last.result.get("revision") == revision
