"""Claim due clusters, scrape them concurrently, and store the results."""

import math
import time
import uuid
from collections import deque
from dataclasses import replace
from functools import partial

from django.db.models import Count, Max, Sum
from django.db.models.functions import Now

from clusters.core.metrics.schedule import Schedule
from clusters.core.metrics.tracking import MemberState
from clusters.engine import wiring
from clusters.engine.health.pool import KeyedThreadPool, Limits
from clusters.engine.metrics import claims, dialing, history, results, targets
from clusters.engine.metrics.clock_jumps import ClockWatch
from clusters.engine.metrics.results import ScrapeResult
from clusters.engine.metrics.targets import DueScrape
from clusters.models import Cluster

# The key is the cluster. Few scrapes are active, because health checks share the CPU.
POOL = Limits(running_per_key=1, active_per_key=1, active=2, active_seconds=0.1)

_MAX_TICK_SECONDS = 2.0
_TICKS_PER_INTERVAL = 4
_COUNT_SECONDS = 10.0
_CLEAN_UP_SECONDS = 600.0
# A tick claims this multiple of its even share, plus a few, so that a backlog shrinks.
_BATCH_HEADROOM = 1.25
_MIN_BATCH = 5


class Scraper:
    """The scrapes of one worker. Any number of scrapers can share a database.

    Only the thread that calls `tick` uses the database, and it waits for no member
    longer than `tick_seconds`.
    """

    def __init__(self) -> None:
        self.schedule = Schedule.for_fleet(wiring.get_metrics_interval(), 0)
        self.tick_seconds = min(
            self.schedule.configured / _TICKS_PER_INTERVAL, _MAX_TICK_SECONDS
        )
        self._pool = KeyedThreadPool(POOL)
        self._clock = ClockWatch()
        self._running: set[uuid.UUID] = set()
        self._results: deque[ScrapeResult] = deque()
        self._cluster_count = 0
        self._counted_at = self._cleaned_at = self._busy_until = -math.inf

    def tick(self) -> None:
        """Start the scrapes that are due, and store those that end in time."""
        began = time.monotonic()
        if began - self._counted_at >= _COUNT_SECONDS:
            self._counted_at = began
            self._count_and_clean_up()
        self._start_due()
        self.finish(max(began + self.tick_seconds - time.monotonic(), 0))

    def finish(self, timeout: float) -> bool:
        """Wait for the running scrapes and store them; return False on a timeout."""
        is_done = self._pool.wait(timeout)
        batch = [self._results.popleft() for _ in range(len(self._results))]
        self._running.difference_update(result.row.pk for result in batch)
        if batch:
            results.store(batch)
        return is_done

    def _count_and_clean_up(self) -> None:
        found = Cluster.objects.aggregate(
            clusters=Count("pk"), members=Sum("size", default=0), now=Max(Now())
        )
        self._cluster_count = found["clusters"]
        self._update_schedule(found["members"])
        if found["now"] and self._counted_at - self._cleaned_at >= _CLEAN_UP_SECONDS:
            self._cleaned_at = self._counted_at
            history.delete_expired(found["now"].timestamp())

    def _update_schedule(self, members: int) -> None:
        """Once health checks are behind, slow down for a whole round of scrapes."""
        configured, now = self.schedule.configured, time.monotonic()
        usual = Schedule.for_fleet(configured, members)
        slowed = Schedule.for_fleet(configured, members, is_busy=True)
        if slowed != usual and claims.are_health_checks_behind():
            self._busy_until = now + slowed.interval
        self.schedule = slowed if now < self._busy_until else usual

    def _start_due(self) -> None:
        interval = self.schedule.interval
        share = self._cluster_count * self.tick_seconds / interval
        limit = _MIN_BATCH + int(_BATCH_HEADROOM * share) - self._pool.backlog()
        if limit <= 0:
            return
        claimed = claims.claim_due(limit, interval - self.tick_seconds / 2)
        if not (waiting := set(claimed) - self._running):
            return
        before = time.monotonic()
        loaded = targets.load(waiting)
        after = time.monotonic()
        for due in loaded:
            self._clock.observe(due.loaded_at, before, after)
            self._running.add(due.row.pk)
            self._pool.submit(due.row.pk, partial(self._scrape, due, before))

    def _scrape(self, due: DueScrape, monotonic_at_load: float) -> None:
        def now() -> float:
            return round(due.loaded_at + time.monotonic() - monotonic_at_load, 3)

        result, schedule = None, self.schedule
        try:
            states = self._states(due)
            attempts = dialing.request_all(due, states, schedule, now)
            result = results.apply(due, states, attempts, schedule)
            self._results.append(result)
        finally:
            if result is None:
                self._running.discard(due.row.pk)

    def _states(self, due: DueScrape) -> dict[str, MemberState]:
        """Return the members' states, without counters from before a clock jump."""
        states = {}
        for target in due.targets:
            state = MemberState.from_json(due.row.states.get(target.name, {}))
            if state.counters and self._clock.may_precede_jump(state.counters.at):
                state = replace(state, counters=None)
            states[target.name] = state
        return states
