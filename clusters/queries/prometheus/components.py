"""The metric of the panel's own components."""

from collections.abc import Iterator, Mapping

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from clusters.core.alerts.panel_outages import Component
from clusters.queries.outages import current_outages
from clusters.queries.prometheus.gauges import gauge


def component_metrics() -> Iterator[Metric]:
    outages = current_outages()
    is_up = {component: component not in outages for component in Component}
    if Component.WORKERS in outages:  # they check the broker
        del is_up[Component.BROKER]
    yield _component_up(is_up)


class DatabaseDownCollector(Collector):
    """All that is known without the database."""

    def collect(self) -> Iterator[Metric]:
        yield _component_up({Component.DATABASE: False})


def _component_up(is_up: Mapping[Component, bool]) -> Metric:
    description = "Whether the panel's database, broker or workers work."
    return gauge("component_up", description, ["component"], is_up.items())
