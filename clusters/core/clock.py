"""Times from a clock that may have been wrong. All are Unix timestamps."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Self

# Machines' clocks may differ by this much. A later time comes from a wrong clock.
MAX_SKEW = 15 * 60
SUSPENSION_SECONDS = 24 * 3600
_MAX_DRIFT = 120
# Between two boots, a longer time may be an outage or a jump.
_MAX_OUTAGE = 3600
# An outage of up to a week leaves a running suspension at least this much time, in
# which a clock that was wrong at boot is corrected.
_MAX_USUAL_OUTAGE, _MIN_SUSPENSION = 7 * 24 * 3600, 3600
# More time between two readings means that the panel did not run.
_MAX_RUNNING_STEP = 600


def format_time(timestamp: float) -> str:
    """Format a Unix time in UTC, without the zone and any fraction of a second."""
    return f"{datetime.fromtimestamp(timestamp, UTC):%Y-%m-%d %H:%M:%S}"


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def find_latest_times(stamps: Sequence[float], now: float) -> list[float]:
    """Return when events in a known order happened at the latest.

    A stamp that is in the future, or before an earlier event's, gives way to the next
    plausible one. Nothing then looks older than it is.
    """
    plausible: list[float | None] = []
    reached = float("-inf")
    for stamp in stamps:
        is_plausible = reached <= stamp <= now + MAX_SKEW
        plausible.append(stamp if is_plausible else None)
        reached = stamp if is_plausible else reached
    times = [now]
    for one in reversed(plausible):
        times.append(times[-1] if one is None else one)
    return times[:0:-1]


@dataclass(frozen=True, kw_only=True, slots=True)
class ClockReading:
    """A machine's time, and the seconds since its `boot`, which cannot be set.

    Deletion by age stays suspended for `suspended` more seconds of running time.
    """

    time: float
    boot: str
    uptime: float
    suspended: float = 0

    def follow(self, previous: Self) -> Self:
        """Return this reading with the suspension that remains or begins."""
        elapsed = self.time - previous.time
        if self.boot and self.boot == previous.boot:
            has_jumped = abs(elapsed - (self.uptime - previous.uptime)) > _MAX_DRIFT
        elif previous.suspended and _MAX_OUTAGE < elapsed <= _MAX_USUAL_OUTAGE:
            # A machine that is off each night would otherwise never finish one.
            return replace(self, suspended=max(previous.suspended, _MIN_SUSPENSION))
        else:
            has_jumped = not -MAX_SKEW <= elapsed <= _MAX_OUTAGE
        if has_jumped:
            return replace(self, suspended=SUSPENSION_SECONDS)
        running = elapsed if 0 < elapsed <= _MAX_RUNNING_STEP else 0
        return replace(self, suspended=max(previous.suspended - running, 0))
