"""The figures and small charts on a cluster's Overview."""

from typing import Any

from clusters.core.metrics.series import Series
from clusters.queries import DatabaseSpace
from clusters.queries.metrics.load import cluster_load
from clusters.web.clusters.charts import Unit, has_values
from clusters.web.clusters.sparklines import build_sparkline


def tile_context(name: str, space: DatabaseSpace) -> dict[str, Any]:
    """Return the tiles' values. Without request latencies, they show the disk's."""
    load = cluster_load(name)
    times, history, latest = load.times, load.history, load.latest
    of_requests = latest[Series.REQUEST_LATENCY] is not None or has_values(
        history[Series.REQUEST_LATENCY]
    )
    latency = Series.REQUEST_LATENCY if of_requests else Series.FSYNC
    sizes = history[Series.SIZE]
    if sizes and space.size is not None:  # a rise or freed space shows at once
        sizes = [*sizes[:-1], space.size]
    rates = [history[Series.READS], history[Series.WRITES]]
    return {
        "load": {
            "key_count": Unit.NUMBER.format_value(latest[Series.KEYS]),
            "leases": Unit.NUMBER.format_value(latest[Series.LEASES]),
            "watchers": Unit.NUMBER.format_value(latest[Series.WATCHERS]),
            "slow_watchers": Unit.NUMBER.format_value(latest[Series.SLOW_WATCHERS]),
            "reads": Unit.RATE.format_value(latest[Series.READS]),
            "writes": Unit.RATE.format_value(latest[Series.WRITES]),
            "latency": Unit.SECONDS.format_value(latest[latency]),
            "has_request_latency": of_requests,
            "is_disk_idle": has_values(rates[0]) and not has_values(history[latency]),
            "lacks_metrics": load.lacks_metrics,
            "size_chart": build_sparkline(times, [sizes], Unit.BYTES, space.quota),
            "rate_chart": build_sparkline(times, rates, Unit.RATE),
            "latency_chart": build_sparkline(times, [history[latency]], Unit.SECONDS),
        }
    }
