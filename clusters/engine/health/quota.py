"""Propose a larger quota once compaction and defragmentation cannot free space."""

from clusters.core.health.alarms import NEARLY_FULL
from clusters.core.health.space import SpaceUsage
from clusters.core.health.write_blockers import larger_quota
from clusters.core.plan import StepKind
from clusters.models import Cluster, StepRecord

# A database that has just been defragmented still has a few free pages.
_DEFRAGMENTED = 0.98


def propose_quota(
    cluster: Cluster, space: SpaceUsage | None, revision: int
) -> int | None:
    """Return a larger quota if current keys nearly fill the database, else None.

    Old revisions count as in use, so this is only known while no key has changed since
    the panel's last compaction.
    """
    if space is None or space.quota is None:
        return None
    if space.in_use < max(NEARLY_FULL * space.quota, _DEFRAGMENTED * space.size):
        return None
    steps = StepRecord.objects.filter(operation__cluster=cluster, kind=StepKind.COMPACT)
    last = steps.order_by("operation__created_at").last()
    if last is None or last.result.get("revision") != revision:
        return None
    return larger_quota(space.size, space.quota)
