"""How often members are scraped, and the time windows that depend on it."""

from typing import NamedTuple, Self

DEFAULT_INTERVAL_SECONDS = 30
# With many members, the interval grows to stay below the first rate, and below the
# second while health checks are behind.
SCRAPES_PER_SECOND = 25
SCRAPES_PER_SECOND_IF_BUSY = 10
MAX_BACKOFF_SECONDS = 600

_MAX_START_DELAY_SECONDS = 60
_LATENCY_WINDOW_SECONDS = 300
_ELECTION_WINDOW_SECONDS = 900
# The time that a scrape may take, including a member's timeout.
_SLACK_SECONDS = 10


class Schedule(NamedTuple):
    """The `configured` interval and the one in effect, in seconds."""

    configured: float = DEFAULT_INTERVAL_SECONDS
    interval: float = DEFAULT_INTERVAL_SECONDS

    @classmethod
    def for_fleet(
        cls, configured: float, members: int, *, is_busy: bool = False
    ) -> Self:
        """Return the schedule. A few members are never why health checks are behind."""
        slowed = members / SCRAPES_PER_SECOND_IF_BUSY
        if is_busy and slowed > DEFAULT_INTERVAL_SECONDS:
            return cls(configured, max(configured, slowed))
        return cls(configured, max(configured, members / SCRAPES_PER_SECOND))

    @property
    def window_scale(self) -> float:
        """The factor, up to 1, by which a short interval shrinks time windows."""
        return min(self.configured / DEFAULT_INTERVAL_SECONDS, 1)

    @property
    def start_delay(self) -> float:
        """The time that a new worker leaves to the first checks of a large fleet."""
        return min((self.interval - self.configured) / 2, _MAX_START_DELAY_SECONDS)

    @property
    def latency_window(self) -> float:
        return _LATENCY_WINDOW_SECONDS * self.window_scale

    @property
    def election_window(self) -> float:
        return max(_ELECTION_WINDOW_SECONDS * self.window_scale, self.max_age)

    @property
    def max_age(self) -> float:
        """The age at which a sample is outdated. It allows for one missed scrape."""
        return 2 * self.interval + _SLACK_SECONDS

    def backoff(self, failures: int) -> float:
        """Return the seconds until a member without metrics is dialed again.

        The first failures may be those of a restart, and cause no delay.
        """
        doublings = min(failures - 2, 10)
        if doublings <= 0:
            return 0.0
        return min(self.configured * 2.0**doublings, MAX_BACKOFF_SECONDS)
