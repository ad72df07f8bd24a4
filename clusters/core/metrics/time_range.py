"""The time ranges for which metrics can be requested."""

from datetime import timedelta

from clusters.core.quantities import SECOND, parse_duration, parse_integer
from clusters.core.text import say

DEFAULT_RANGE = "1h"
MIN_RANGE, MAX_RANGE = timedelta(hours=1), timedelta(days=30)
INVALID_RANGE = say("Use a range from 1h to 30d, such as 90m, 6h or 7d.")


def parse_range(text: str) -> timedelta | None:
    """Parse `6h`, `7 days` or `1h30m`; None if invalid, too short or too long."""
    seconds = parse_duration(text, SECOND) if parse_integer(text) is None else None
    if seconds is None:
        return None
    is_allowed = MIN_RANGE.total_seconds() <= seconds <= MAX_RANGE.total_seconds()
    return timedelta(seconds=seconds) if is_allowed else None
