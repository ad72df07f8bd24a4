"""The database's clock and its jumps, since a rate across one would be false."""

import math

_TOLERANCE_SECONDS = 1.0
# After a larger step back, earlier times lie too far ahead to be used anyway.
_MAX_AMBIGUOUS_SECONDS = 60.0


class ScrapeClock:
    """Compares the database's clock with this process's monotonic one."""

    def __init__(self) -> None:
        # The least and the most by which the database's clock may be ahead
        self._offsets = (-math.inf, math.inf)
        self._trusted_from = -math.inf

    def observe(self, database_time: float, before: float, after: float) -> None:
        """Note a time that was read between two readings of the monotonic clock."""
        least, most = database_time - after, database_time - before
        known_least, known_most = self._offsets
        if least > known_most + _TOLERANCE_SECONDS:
            self._trusted_from = database_time
        elif most < known_least - _TOLERANCE_SECONDS:
            # The times that the clock passes again may be from either side of the jump.
            repeated = min(known_most - least, _MAX_AMBIGUOUS_SECONDS)
            self._trusted_from = database_time + repeated
        self._offsets = (least, most)

    @property
    def offset(self) -> float:
        """Added to the monotonic clock, it gives the database's time or just less."""
        return self._offsets[0]

    def may_precede_jump(self, moment: float) -> bool:
        """Return whether a stored time may have been read before the last jump."""
        return moment < self._trusted_from
