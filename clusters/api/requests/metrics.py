"""Request serializers for a cluster's metrics."""

from datetime import timedelta

from rest_framework import serializers

from clusters.api.fields import StrictSerializer
from clusters.core.metrics.time_range import DEFAULT_RANGE, INVALID_RANGE, parse_range
from clusters.queries.texts import translate


class MetricsQuery(StrictSerializer):
    """The time range of the metrics."""

    range = serializers.CharField(
        default=DEFAULT_RANGE,
        max_length=40,
        help_text="How far back to go, from `1h` to `30d`.",
    )

    def validate_range(self, text: str) -> timedelta:
        seconds = parse_range(text)
        if seconds is None:
            raise serializers.ValidationError(translate(INVALID_RANGE), "invalid")
        return timedelta(seconds=seconds)
