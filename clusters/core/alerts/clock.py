"""Evaluation time: the seconds for which the rules have been evaluated.

Hold and repeat times are measured in it, so that neither a clock jump nor the time in
which no worker ran counts.
"""

from dataclasses import dataclass, replace
from typing import Self

# A longer time between two stored evaluations is an interruption or a clock jump.
MAX_STEP_SECONDS = 30.0
# After an interruption, health checks get this long to replace their old results.
WARM_UP_SECONDS = 90.0
# Periodic tasks get as long as the interruption lasted, up to this limit.
MAX_CATCH_UP_SECONDS = 3_600.0
# Not 0, or hold times would never pass if every evaluation were that slow.
_INTERRUPTION_SECONDS = 1.0


@dataclass(frozen=True, kw_only=True, slots=True)
class Clock:
    """The evaluation time, and the times at which the last interruption ended and
    at which the work that it delayed should be done."""

    elapsed: float = 0.0
    resumed_at: float = 0.0
    caught_up_at: float = 0.0

    @property
    def is_warm(self) -> bool:
        """Return whether a missing health check means that nothing checks."""
        return self.elapsed >= self.resumed_at + WARM_UP_SECONDS

    @property
    def has_caught_up(self) -> bool:
        """Return whether a late snapshot means that something is wrong."""
        return self.elapsed >= self.caught_up_at

    def advance(self, seconds: float) -> Self:
        """Return the clock after the database's clock has moved by `seconds`."""
        if 0 <= seconds <= MAX_STEP_SECONDS:
            return replace(self, elapsed=self.elapsed + seconds)
        elapsed = self.elapsed + _INTERRUPTION_SECONDS
        caught_up_at = elapsed + min(seconds, MAX_CATCH_UP_SECONDS)
        return type(self)(
            elapsed=elapsed,
            resumed_at=elapsed,
            caught_up_at=max(caught_up_at, self.caught_up_at),
        )
