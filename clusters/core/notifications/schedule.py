"""When a channel may send: its rate limit and its retries. Times are in seconds."""

MAX_ALERTS_PER_DELIVERY = 250
MAX_ATTEMPTS = 16
# For a message that the receiver calls invalid, which blocks those behind it.
MAX_REJECTED_ATTEMPTS = 3
MAX_RETRY_SECONDS = 300
# Newer events wait behind a failing delivery, so they shorten its backoff.
RETRY_SECONDS_WITH_BACKLOG = 30
# An older delivery is replaced by one that describes the present.
MAX_DELIVERY_AGE_SECONDS = 3600

# The rate limit is a leaky bucket. A message adds seconds to the channel's debt, which
# drains with time, and the next one waits until the debt is at most the allowance.
_SECONDS_PER_ALERT = 10
_MAX_SECONDS_PER_MESSAGE = 30
_ALLOWANCE = 20
_URGENT_ALLOWANCE = 40
MAX_DEBT_SECONDS = _URGENT_ALLOWANCE + _MAX_SECONDS_PER_MESSAGE


def retry_delay(attempts: int, retry_after: int = 0) -> int:
    """Return the pause after a failed attempt; the receiver may ask for more."""
    return min(max(1 << attempts, retry_after), MAX_RETRY_SECONDS)


def throttle_delay(debt: float, *, is_urgent: bool) -> float:
    """Return how long the next message waits. A new critical alert is urgent."""
    return max(debt - (_URGENT_ALLOWANCE if is_urgent else _ALLOWANCE), 0)


def debt_after(debt: float, alert_count: int) -> float:
    return debt + min(alert_count * _SECONDS_PER_ALERT, _MAX_SECONDS_PER_MESSAGE)


def remaining(seconds: float, longest: float) -> float:
    """Return the rest of a wait. One beyond `longest` is over: the clock went back."""
    return seconds if 0 < seconds <= longest + 1 else 0
