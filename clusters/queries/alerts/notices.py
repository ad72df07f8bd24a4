"""The reasons why a problem might raise no alert or reach nobody."""

from dataclasses import dataclass
from datetime import datetime, timedelta

from django.utils import timezone

from clusters.queries.alert_evaluation import last_evaluated_at
from clusters.queries.alerts.rules import effective_rules
from clusters.queries.alerts.silences import all_silenced_until
from clusters.queries.notifications.status import (
    ChannelStatus,
    failing_channels,
    has_channel,
    is_sending_stalled,
)
from clusters.queries.texts import translate

_STALE_AFTER = timedelta(minutes=1)


@dataclass(frozen=True, kw_only=True, slots=True)
class AlertingNotices:
    """The state of evaluation and notification. `disabled_rules` has titles."""

    evaluated_at: datetime | None
    is_stale: bool
    is_sending_stalled: bool
    all_silenced_until: datetime | None
    has_channel: bool
    failing_channels: tuple[ChannelStatus, ...]
    disabled_rules: tuple[str, ...]


def alerting_notices() -> AlertingNotices:
    evaluated_at, rules = last_evaluated_at(), effective_rules().values()
    is_stale = evaluated_at is None or timezone.now() - evaluated_at > _STALE_AFTER
    return AlertingNotices(
        evaluated_at=evaluated_at,
        is_stale=is_stale,
        is_sending_stalled=not is_stale and is_sending_stalled(),
        all_silenced_until=all_silenced_until(),
        has_channel=has_channel(),
        failing_channels=tuple(failing_channels()),
        disabled_rules=tuple(translate(r.title) for r in rules if not r.is_enabled),
    )
