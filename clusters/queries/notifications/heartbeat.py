"""The state of the heartbeat, without its URL."""

from dataclasses import dataclass
from datetime import datetime

from django.db.models.functions import Now

from clusters.models import Heartbeat
from clusters.queries.alerts.status import last_evaluated_at
from clusters.queries.texts import translate_stored

INTERVAL_SECONDS = 60
_MAX_EVALUATION_AGE_SECONDS = 45


@dataclass(frozen=True, kw_only=True, slots=True)
class HeartbeatRow:
    """`state` is off, waiting, working, failing, or paused while nothing evaluates."""

    state: str
    redacted_url: str = ""
    interval_seconds: int = INTERVAL_SECONDS
    error: str = ""
    requested_at: datetime | None = None
    succeeded_at: datetime | None = None


def is_evaluating(now: datetime) -> bool:
    """Return whether a worker has evaluated the alert rules recently."""
    last = last_evaluated_at()
    if last is None:
        return False
    return abs((now - last).total_seconds()) <= _MAX_EVALUATION_AGE_SECONDS


def heartbeat_row() -> HeartbeatRow:
    heartbeat = Heartbeat.objects.annotate(now=Now()).first()
    if heartbeat is None:
        return HeartbeatRow(state="off")
    error = translate_stored(heartbeat.error)
    state = "failing" if error else "working" if heartbeat.succeeded_at else "waiting"
    return HeartbeatRow(
        state=state if is_evaluating(heartbeat.now) else "paused",
        redacted_url=heartbeat.redacted_url,
        error=error,
        requested_at=heartbeat.requested_at,
        succeeded_at=heartbeat.succeeded_at,
    )
