"""Timeouts of calls that share one deadline."""

import time

_MIN_SECONDS = 0.02


def seconds_left(deadline: float) -> float:
    """Return the time until a monotonic deadline, but enough for one short call."""
    return max(deadline - time.monotonic(), _MIN_SECONDS)
