"""Times from a clock that may have been wrong. All are Unix timestamps."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Self

# For annotations: only this module of the core may import datetime.
Moment = datetime
DAY = 86_400
# Machines' clocks may differ by this much. A later time comes from a wrong clock.
MAX_SKEW = 15 * 60
SUSPENSION_SECONDS = 24 * 3600
_MAX_DRIFT = 120
# Between two boots, a longer time may be an outage or a jump.
_MAX_OUTAGE = 3600
# An outage is usual if it lasts at most this long, and so did the run since the last.
_MAX_USUAL_SECONDS = 7 * 24 * 3600
# After a usual outage, a clock that was wrong at boot is corrected within this time.
_SETTLING_SECONDS = 3600
# More time between two readings means that the panel did not run.
_MAX_RUNNING_STEP = 600


def format_time(timestamp: float) -> str:
    """Format a Unix time in UTC, without the zone and any fraction of a second."""
    return f"{datetime.fromtimestamp(timestamp, UTC):%Y-%m-%d %H:%M:%S}"


def format_date(timestamp: float) -> str:
    return f"{datetime.fromtimestamp(timestamp, UTC):%Y-%m-%d}"


def parse_time(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()


def parse_utc_time(text: str) -> float:
    """Parse an ISO 8601 date or time to the second, in UTC unless it has a zone."""
    time = datetime.fromisoformat(text).replace(microsecond=0)
    return time.replace(tzinfo=time.tzinfo or UTC).astimezone(UTC).timestamp()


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

    Deletion by age waits for `suspended` more seconds of running time after a jump,
    and for `settling` more after a usual outage. The last outage ended at `resumed_at`.
    """

    time: float
    boot: str
    uptime: float
    suspended: float = 0
    settling: float = 0
    resumed_at: float = 0

    @property
    def wait(self) -> float:
        """Return the seconds of running time until deletion by age continues."""
        return max(self.suspended, self.settling)

    def follow(self, previous: Self) -> Self:
        """Return this reading with the suspension that remains or begins."""
        elapsed = self.time - previous.time
        running = elapsed if 0 < elapsed <= _MAX_RUNNING_STEP else 0
        reading = replace(
            self,
            suspended=max(previous.suspended - running, 0),
            settling=max(previous.settling - running, 0),
            resumed_at=previous.resumed_at,
        )
        if self.boot and self.boot == previous.boot:
            has_jumped = abs(elapsed - (self.uptime - previous.uptime)) > _MAX_DRIFT
        elif elapsed > _MAX_OUTAGE:
            # Only a machine that is often off, such as each night, skips the 24-hour
            # suspension.
            last_run = previous.time - previous.resumed_at
            has_jumped = max(elapsed, abs(last_run)) > _MAX_USUAL_SECONDS
            reading = replace(reading, settling=_SETTLING_SECONDS, resumed_at=self.time)
        else:
            has_jumped = elapsed < -MAX_SKEW
        return replace(reading, suspended=SUSPENSION_SECONDS) if has_jumped else reading
