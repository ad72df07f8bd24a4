"""The time ranges for which metrics can be requested."""

from clusters.core.quantities import SECOND, parse_duration, parse_integer
from clusters.core.text import say

DEFAULT_RANGE = "1h"
MIN_SECONDS, MAX_SECONDS = 3_600, 30 * 86_400
INVALID_RANGE = say("Use a range from 1h to 30d, such as 90m, 6h or 7d.")


def parse_range(text: str) -> float | None:
    """Return the seconds of `6h` or `7 days`; None if invalid or out of range."""
    seconds = parse_duration(text, SECOND) if parse_integer(text) is None else None
    return seconds if seconds and MIN_SECONDS <= seconds <= MAX_SECONDS else None
