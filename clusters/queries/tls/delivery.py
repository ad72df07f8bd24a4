"""The members that are still waiting for their TLS files."""

from clusters.models import Cluster, TlsDelivery


def pending_members(cluster: Cluster) -> tuple[str, ...]:
    """Return the members that lack the current certificate or revocation list."""
    rows = TlsDelivery.objects.filter(member__cluster=cluster)
    pending = rows.exclude(pending_since=None).order_by("member__ordinal")
    return tuple(pending.values_list("member__name", flat=True))
