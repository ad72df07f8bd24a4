"""Grouping of a Compose file's etcd services into separate clusters."""

from collections import Counter
from collections.abc import Sequence

from clusters.core.compose.peers import read_peers
from clusters.core.compose.services import Service

# With these settings, --initial-cluster does not show which services form a cluster.
_PEERS_ELSEWHERE = (
    "discovery",
    "discovery_srv",
    "discovery_endpoints",
    "discovery_token",
    "config_file",
    "proxy",
)


def separate_clusters(services: Sequence[Service]) -> list[list[str]]:
    """Return the service names of each cluster, in file order.

    Any reference joins two services, so that a typo is reported as a contradiction and
    not as a second cluster. A file that uses discovery counts as one cluster.
    """
    order = [service.name for service in services]
    if any(
        service.settings.get(key) for service in services for key in _PEERS_ELSEWHERE
    ):
        return [order]
    uses = Counter(map(_member_name, services))
    group_of = {name: {name} for name in order}
    for service in services:
        peers = read_peers(service.settings.get("initial_cluster"))
        hosts = {_host(url) for urls in peers.values() for url in urls}
        names = {name for name in peers if uses[name] == 1}
        listed = [s for s in services if hosts & s.names or _member_name(s) in names]
        joined = {name for s in (service, *listed) for name in group_of[s.name]}
        group_of |= dict.fromkeys(joined, joined)
    groups = dict.fromkeys(frozenset(group) for group in group_of.values())
    return [sorted(group, key=order.index) for group in groups]


def _member_name(service: Service) -> str:
    return service.settings.get("name", service.name)


def _host(url: str) -> str:
    return url.partition("://")[2].rpartition(":")[0]
