"""Query parameters of Prometheus' service discovery."""

from typing import Any

from rest_framework import serializers

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import text_parameter


class TargetsQuery(StrictSerializer):
    """Filters for the members to scrape."""

    cluster = text_parameter(
        "Only these clusters, separated by commas.", max_length=4000
    )
    host = text_parameter(
        "Only the members on this host, or reached through it.", max_length=40
    )
    scheme = serializers.ChoiceField(
        ("http", "https"),
        default="",
        allow_blank=True,
        help_text="`http` lists members without TLS, `https` those with it.",
    )
    loopback = serializers.BooleanField(
        default=True,
        help_text="List loopback addresses of the panel's machine, or of `host` if "
        "given. Set it to false if Prometheus runs elsewhere.",
    )

    def to_internal_value(self, data: Any) -> Any:
        """Ignore case: all names and choices are in lowercase."""
        return super().to_internal_value({k: v.lower() for k, v in data.items()})

    def validate_cluster(self, value: str) -> tuple[str, ...]:
        return tuple(filter(None, map(str.strip, value.split(","))))
