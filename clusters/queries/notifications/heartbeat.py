"""The state of the heartbeat, without its URL."""

from dataclasses import dataclass
from datetime import datetime

from django.db.models.functions import Now

from clusters.core.text import NOTHING, Text, say
from clusters.models import Heartbeat
from clusters.queries.alert_evaluation import last_evaluated_at
from clusters.queries.notifications.status import is_sending_stalled
from clusters.queries.texts import translate, translate_stored

INTERVAL_SECONDS = 60
_MAX_EVALUATION_AGE_SECONDS = 45


@dataclass(frozen=True, kw_only=True, slots=True)
class HeartbeatRow:
    """`state` is off, waiting, working, failing, or paused; `error` says why."""

    state: str
    redacted_url: str = ""
    interval_seconds: int = INTERVAL_SECONDS
    error: str = ""
    requested_at: datetime | None = None
    succeeded_at: datetime | None = None


def pause_reason(now: datetime) -> Text:
    """Return why the heartbeat must not be requested now; empty if it may be."""
    last = last_evaluated_at()
    if last is None or abs((now - last).total_seconds()) > _MAX_EVALUATION_AGE_SECONDS:
        return say("No worker is evaluating alerts.")
    if is_sending_stalled():
        return say("No worker is sending notifications. Restart the workers.")
    return NOTHING


def heartbeat_row() -> HeartbeatRow:
    heartbeat = Heartbeat.objects.annotate(now=Now()).first()
    if heartbeat is None:
        return HeartbeatRow(state="off")
    error = translate_stored(heartbeat.error)
    state = "failing" if error else "working" if heartbeat.succeeded_at else "waiting"
    if reason := pause_reason(heartbeat.now):
        state, error = "paused", translate(reason)
    return HeartbeatRow(
        state=state,
        redacted_url=heartbeat.redacted_url,
        error=error,
        requested_at=heartbeat.requested_at,
        succeeded_at=heartbeat.succeeded_at,
    )
