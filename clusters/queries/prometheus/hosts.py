"""Metrics from the last check of each host."""

from collections.abc import Iterator

from prometheus_client.core import Metric

from clusters.queries.hosts.status import host_list
from clusters.queries.prometheus.gauges import gauge

_GAUGES = (
    ("usable", "usable", "Whether the panel could use the host at its last check."),
    ("members", "members", "Number of members on the host."),
    ("disk_size", "disk_size_bytes", "Size of the disk that holds members' data."),
    (
        "disk_free",
        "disk_free_bytes",
        "Free space on the disk that holds members' data.",
    ),
    ("seen_at", "last_check_timestamp_seconds", "When the host was last checked."),
)


def host_metrics() -> Iterator[Metric]:
    hosts = host_list()
    yield gauge(
        "host_info",
        "A host's kind and zone.",
        ["host", "kind", "zone"],
        ((host.name, host.kind, host.zone, 1) for host in hosts),
    )
    for field, name, description in _GAUGES:
        rows = ((host.name, getattr(host, field)) for host in hosts)
        yield gauge(f"host_{name}", description, ["host"], rows)
