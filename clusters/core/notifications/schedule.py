"""When a channel may send: its rate limit and its retries. Times are in seconds."""

MAX_ALERTS_PER_DELIVERY = 250
MAX_ATTEMPTS = 16
# A message that the receiver calls invalid then lets newer alerts go first, and is
# split in case it was too large.
MAX_REJECTED_ATTEMPTS = 3
MAX_ALERTS_AFTER_REJECTION = 20
MAX_RETRY_SECONDS = 300
# Newer events wait behind a failing delivery, so they shorten its backoff.
RETRY_SECONDS_WITH_BACKLOG = 30
# An older delivery is replaced by one that describes the present.
MAX_DELIVERY_AGE_SECONDS = 3600

# The rate limit is a leaky bucket, measured in seconds. A message raises its level,
# which falls with time. The next message waits until it is at most the burst size.
_SECONDS_PER_ALERT = 10
_MAX_SECONDS_PER_MESSAGE = 30
_BURST_SECONDS = 20
_URGENT_BURST_SECONDS = 40
MAX_LEVEL_SECONDS = _URGENT_BURST_SECONDS + _MAX_SECONDS_PER_MESSAGE


def retry_delay(attempts: int, retry_after: int = 0) -> int:
    """Return the pause after a failed attempt; the receiver may ask for more."""
    return min(max(1 << attempts, retry_after), MAX_RETRY_SECONDS)


def throttle_delay(level: float, *, is_urgent: bool) -> float:
    """Return how long the next message waits. A new critical alert is urgent."""
    return max(level - (_URGENT_BURST_SECONDS if is_urgent else _BURST_SECONDS), 0)


def level_after(level: float, alert_count: int) -> float:
    return level + min(alert_count * _SECONDS_PER_ALERT, _MAX_SECONDS_PER_MESSAGE)


def remaining_wait(seconds: float, longest: float) -> float:
    """Return the rest of a wait. One beyond `longest` is over: the clock went back."""
    return seconds if 0 < seconds <= longest + 1 else 0
