"""Build gauges from rows of label values."""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any

from prometheus_client.core import GaugeMetricFamily

PREFIX = "etcdpanel_"


def gauge(
    name: str, description: str, labels: Sequence[str], rows: Iterable[Sequence[Any]]
) -> GaugeMetricFamily:
    """Return a gauge. Each row has the label values and then the value.

    A time becomes a Unix timestamp. None means unknown, and leaves the series out.
    """
    family = GaugeMetricFamily(PREFIX + name, description, labels=labels)
    for *label_values, value in rows:
        if value is not None:
            number = value.timestamp() if isinstance(value, datetime) else float(value)
            family.add_metric([str(one) for one in label_values], number)
    return family
