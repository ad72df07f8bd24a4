"""When a weekly drill is due, tried again and overdue. Times are Unix timestamps."""

from dataclasses import dataclass

from clusters.core.clock import DAY

INTERVAL = 7 * DAY
GRACE = DAY
# By the number of attempts without a result. Each may have downloaded everything.
_RETRY_DELAYS = {1: 3600, 2: 4 * 3600, 3: 16 * 3600}


@dataclass(frozen=True, kw_only=True, slots=True)
class DrillSchedule:
    """The schedule of one cluster at one destination, which has applied `since` then.

    A time is 0 if the event has not occurred. `DrillState` describes the others.
    """

    since: float
    finished_at: float = 0
    attempts: int = 0
    attempted_at: float = 0
    queued_at: float = 0

    def due_at(self, now: float) -> float:
        """A time that a wrong clock has postdated delays it by at most an interval."""
        if not self.finished_at:
            return min(self.since, now)
        if self.finished_at > now + INTERVAL:
            return now
        return max(self.finished_at + INTERVAL, self.since if self.since <= now else 0)

    def next_start(self, now: float) -> float:
        """Return the due time, or the later time of the next attempt."""
        delay = _RETRY_DELAYS.get(self.attempts, INTERVAL)
        is_postdated = self.attempted_at > now + INTERVAL
        return max(self.due_at(now), 0 if is_postdated else self.attempted_at + delay)

    def is_overdue(self, now: float) -> bool:
        """Waiting for drills that were due earlier is excused for up to an interval."""
        due = self.due_at(now)
        return now > min(max(due, self.queued_at) + GRACE, due + INTERVAL)
