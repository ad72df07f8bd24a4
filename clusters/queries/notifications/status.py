"""Whether notifications reach anyone. Any role may see this: it has no addresses."""

from datetime import datetime, timedelta
from typing import NamedTuple

from django.db.models import Count, Q
from django.db.models.functions import Now

from clusters.models import Channel
from clusters.queries.notifications.channels import read_secrets

# Longer than a working channel waits for a free sending process.
_STALLED_AFTER = timedelta(minutes=2)


class ChannelStatus(NamedTuple):
    """An enabled channel. `queued` counts the alerts that wait to be sent to it.

    One whose URL cannot be decrypted is failing even before its first failed attempt.
    """

    name: str
    service: str
    is_failing: bool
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
    )
    return [
        ChannelStatus(
            name=channel.name,
            service=channel.service,
            is_failing=bool(channel.failing_since) or read_secrets(channel) is None,
            failing_since=channel.failing_since,
            queued=channel.queued,
        )
        for channel in rows
    ]


def failing_channels() -> list[ChannelStatus]:
    return [status for status in channel_statuses() if status.is_failing]


def is_sending_stalled() -> bool:
    """Return whether a working channel is overdue and no worker has claimed it."""
    overdue = Channel.objects.filter(due_at__lt=Now() - _STALLED_AFTER)
    return overdue.filter(is_enabled=True, failing_since=None).exists()
