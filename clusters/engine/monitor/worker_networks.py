"""The periodic job that keeps a worker's container on the networks of all clusters.

The scraper relies on it, because it must never wait for an engine.
"""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.names import network_name
from clusters.core.spec import HostKind
from clusters.drivers.base import networks_of
from clusters.engine import wiring
from clusters.engine.cluster_network import ClusterNetwork
from clusters.engine.health.claims import monitored_clusters
from clusters.models import Host


def join_missing_networks() -> bool:
    """Join every cluster network that this worker's container is not in.

    Return whether any usable host has networks.
    """
    kinds = [kind for kind in HostKind if kind.capabilities.networks]
    hosts = Host.objects.filter(kind__in=kinds, observation__status="usable")
    for host in hosts:
        with suppress(BackendError):  # the host's check reports it
            _join_on_host(host)
    return bool(hosts)


def _join_on_host(host: Host) -> None:
    driver = wiring.driver_for(host)
    joined = networks_of(driver).joined_networks()
    if joined is None:
        return
    clusters = monitored_clusters().filter(members__host=host, taken_over_by="")
    for cluster in clusters.distinct():
        if (cluster.network or network_name(cluster.name)) not in joined:
            ClusterNetwork.from_cluster(cluster).join(driver)
