"""Delete the CAs that a cluster no longer trusts."""

from clusters.core.tls.stages import generations_in_use
from clusters.models.certificate import CertificateAuthority
from clusters.models.cluster import Cluster


def delete_unused_authorities(cluster: Cluster) -> None:
    """Delete the generations that no member trusts, with keys and certificates."""
    rows = CertificateAuthority.objects.filter(cluster=cluster)
    rows.exclude(generation__in=generations_in_use(cluster.to_spec())).delete()
