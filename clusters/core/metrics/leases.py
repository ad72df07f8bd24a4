"""Follow the number of a member's leases, for which etcd has no gauge.

Its counters give the `net` grants of the running process. The leases that it loaded
from disk are missing from them, and a rare listing supplies that offset.
"""

from typing import NamedTuple, Self

# A snapshot from the leader also replaces the leases without counting them.
_SCRAPES_PER_LISTING = 40
_MIN_RISES, _MAX_PAUSES = 5, 2
_MIN_SHARE_OF_MEAN_RISE = 0.25


class LeaseCount(NamedTuple):
    """The leases of one process. The next listing follows `wait` more scrapes.

    The offset `is_rough` if leases may have changed between the scrape and the listing.
    """

    net: int = 0
    offset: int | None = None
    is_rough: bool = False
    wait: int = 0
    failures: int = 0

    @property
    def total(self) -> int | None:
        return None if self.offset is None else max(self.net + self.offset, 0)

    def needs_listing(self, net: int) -> bool:
        return not self.wait or (self.is_rough and net == self.net)

    def advance(self, net: int, listed: int | None) -> Self:
        """Add a scrape. A listing that was needed and is None has failed."""
        if listed is not None:
            return type(self)(net, listed - net, net != self.net, _SCRAPES_PER_LISTING)
        if not self.needs_listing(net):
            return self._replace(net=net, wait=self.wait - 1)
        wait = min(self.failures**2, _SCRAPES_PER_LISTING)
        return type(self)(net, self.offset, wait=wait, failures=self.failures + 1)


class LeaseGrowth(NamedTuple):
    """A run of scrapes in which the leases rose from `first` to `last`.

    Its two largest rises do not count, because one burst can span two scrapes.
    """

    since: float
    first: int
    until: float
    last: int
    rises: int = 0
    pauses: int = 0
    largest: int = 0
    second_largest: int = 0

    @classmethod
    def start(cls, at: float, total: int) -> Self:
        return cls(at, total, at, total)

    @property
    def gain(self) -> int:
        return self.last - self.first - self.largest - self.second_largest

    @property
    def steady_rate(self) -> float | None:
        """The leases gained per second, or None if the run is too short to tell."""
        if self.rises < _MIN_RISES:
            return None
        return self._mean_rise * self.rises / (self.until - self.since)

    @property
    def _mean_rise(self) -> float:
        return self.gain / max(self.rises - 2, 1)

    def advance(self, at: float, total: int) -> Self:
        rise = total - self.last
        if at > self.until and rise > _MIN_SHARE_OF_MEAN_RISE * self._mean_rise:
            _, second, largest = sorted((rise, self.second_largest, self.largest))
            run = (self.since, self.first, at, total)
            return type(self)(*run, self.rises + 1, 0, largest, second)
        if self.rises and self.pauses < _MAX_PAUSES:
            return self._replace(pauses=self.pauses + 1)
        return self.start(at, total)
