"""Whether notifications reach anyone. Any role may see this: it has no addresses."""

from datetime import datetime
from typing import NamedTuple

from django.db.models import Count, Q

from clusters.models import Channel


class ChannelStatus(NamedTuple):
    """An enabled channel. `queued` counts the alerts that wait to be sent to it."""

    name: str
    service: str
    failing_since: datetime | None
    queued: int


def has_channel() -> bool:
    """Return whether at least one channel is enabled."""
    return Channel.objects.filter(is_enabled=True).exists()


def channel_statuses() -> list[ChannelStatus]:
    """Return the enabled channels, by name, in one query."""
    unsent = Q(alerts__is_queued=True) | Q(alerts__delivery__isnull=False)
    rows = (
        Channel.objects.filter(is_enabled=True)
        .annotate(queued=Count("alerts", filter=unsent))
        .order_by("name")
        .values_list("name", "service", "failing_since", "queued")
    )
    return [ChannelStatus(*row) for row in rows]


def failing_channels() -> list[ChannelStatus]:
    """Return the enabled channels whose last attempt failed."""
    return [status for status in channel_statuses() if status.failing_since]
