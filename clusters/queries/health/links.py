"""The broken links between a cluster's members."""

from clusters.core.health.partitions import Link
from clusters.models import Observation


def broken_links(name: str) -> tuple[Link, ...]:
    """Return the pairs that the last two checks found disconnected.

    Members go by `MemberRow.key`: the name, or the ID in an external cluster.
    """
    rows = Observation.objects.filter(cluster__name=name)
    facts = rows.values_list("facts", flat=True).first() or {}
    return tuple((a, b) for a, b in facts.get("confirmed_broken_links", ()))
