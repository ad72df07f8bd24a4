"""Read from the members of a cluster on several machines which peers they reach."""

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor

from clusters.core.health.partitions import ActivePeers, parse_active_peers
from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.etcd.connection import Connection


def read_active_peers(
    spec: ClusterSpec, etcd: Connection, reports: Mapping[str, MemberReport]
) -> ActivePeers:
    """Return the peers of each member that serves its metrics in time."""
    names = [name for name, report in reports.items() if report.reachable]
    if not names or len(spec.hosts) == 1:
        return {}
    with ThreadPoolExecutor(max_workers=len(names)) as threads:
        pages = threads.map(lambda name: etcd.metrics(name, PROBE_TIMEOUT), names)
        found = dict(zip(names, map(parse_active_peers, pages), strict=True))
    return {name: peers for name, peers in found.items() if peers is not None}
