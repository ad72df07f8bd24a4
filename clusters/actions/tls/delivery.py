"""Have workers bring the TLS files of a cluster's members up to date."""

from clusters.models import Cluster, TlsDelivery


def request_delivery(cluster: Cluster) -> None:
    """Make every member due. Call this in the transaction that changes their files.

    No task is sent: the health monitors poll for due members every second.
    """
    TlsDelivery.mark_pending(cluster.members.values_list("pk", flat=True))
