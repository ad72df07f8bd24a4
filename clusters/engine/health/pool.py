"""A thread pool in which jobs that hang delay only jobs with the same key."""

import threading
from collections import Counter, deque
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from operator import attrgetter

from django.db import connections

from clusters.engine.health.threads import logged_errors

Job = Callable[[], object]

_POLL_SECONDS = 0.02
_current = threading.local()


@dataclass(frozen=True, kw_only=True, slots=True)
class Limits:
    """The number of jobs that may run for each key, and that may be active.

    Python runs one thread at a time, so with too many active checks their probes would
    time out although the members respond. A job is active for `active_seconds`, or less
    if it calls `deactivate`; after that it is assumed to be waiting.

    With `staggers`, threads start one poll apart, so short jobs share the first. A new
    thread costs about as much as such a job, and so does switching between many.
    """

    running_per_key: int
    active_per_key: int
    active: int
    active_seconds: float
    staggers: bool = False


def deactivate(after: float) -> None:
    """Count this thread's job as active for `after` more seconds at most."""
    if shorten := getattr(_current, "shorten", None):
        shorten(after)


@dataclass(frozen=True, eq=False, slots=True)
class _Entry:
    key: Hashable
    job: Job
    is_urgent: bool


class KeyedThreadPool:
    """Runs jobs in daemon threads, taking the keys in turn."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._lock = threading.Lock()
        self._changed = threading.Condition(self._lock)
        self._idle = threading.Condition(self._lock)
        self._queues: dict[Hashable, deque[_Entry]] = {}
        self._running: Counter[Hashable] = Counter()
        self._active: dict[_Entry, float] = {}
        self._ended = 0
        self._is_dispatching = False
        # Advances only while no job ends. By real time, jobs that are merely short of
        # CPU would seem to be waiting, and ever more of them would be started.
        self._clock = 0.0

    def submit(self, key: Hashable, job: Job, *, is_urgent: bool = False) -> None:
        """Queue a job. Among the jobs of a key, the urgent ones run first."""
        with self._lock:
            queue = self._queues.setdefault(key, deque())
            ahead = takewhile(attrgetter("is_urgent"), queue)
            position = len(list(ahead)) if is_urgent else len(queue)
            queue.insert(position, _Entry(key, job, is_urgent))
            if not (self._limits.staggers and self._running):
                self._changed.notify()
            if not self._is_dispatching:
                threading.Thread(target=self._dispatch, daemon=True).start()
                self._is_dispatching = True

    def wait(self, timeout: float | None = None) -> bool:
        """Wait until no job is left, and return False on a timeout."""
        with self._lock:
            return self._idle.wait_for(self._is_idle, timeout)

    def backlog(self) -> int:
        """Return the number of queued jobs, except those behind jobs that hang."""
        hung = self.hung_keys()
        with self._lock:
            return sum(
                len(jobs) for key, jobs in self._queues.items() if key not in hung
            )

    def hung_keys(self) -> set[Hashable]:
        """Return the keys with more running jobs than may be active."""
        with self._lock:
            limit = self._limits.active_per_key
            return {key for key, count in self._running.items() if count > limit}

    def _is_idle(self) -> bool:
        return not self._queues and not self._running

    def _dispatch(self) -> None:
        with self._lock:
            try:
                while self._queues:
                    self._start_next_or_wait()
            finally:
                self._is_dispatching = False

    def _start_next_or_wait(self) -> None:
        if entry := self._find_next():
            # First, so that the job stays queued if no thread can be started.
            threading.Thread(target=self._work, args=[entry], daemon=True).start()
            self._begin(entry)
            if not self._limits.staggers:
                return
        ended = self._ended
        if not self._changed.wait(_POLL_SECONDS) and ended == self._ended:
            self._clock += _POLL_SECONDS

    def _find_next(self) -> _Entry | None:
        limits = self._limits
        active = [
            entry.key for entry, until in self._active.items() if until > self._clock
        ]
        if len(active) >= limits.active:
            return None
        for key, queue in self._queues.items():
            if (
                self._running[key] < limits.running_per_key
                and active.count(key) < limits.active_per_key
            ):
                return queue[0]
        return None

    def _begin(self, entry: _Entry) -> None:
        self._active[entry] = self._clock + self._limits.active_seconds
        self._running[entry.key] += 1
        queue = self._queues.pop(entry.key)
        queue.popleft()
        if queue:  # behind the other keys
            self._queues[entry.key] = queue

    def _work(self, entry: _Entry | None) -> None:
        """Run this job, and then others for as long as one may start."""
        while entry:
            _current.shorten = partial(self._shorten, entry)
            try:
                with logged_errors():
                    entry.job()
                connections.close_all()  # unlike `connection`, it creates none
            except BaseException:
                self._end(entry, continues=False)
                raise
            entry = self._end(entry, continues=True)

    def _shorten(self, entry: _Entry, seconds: float) -> None:
        with self._lock:
            self._active[entry] = min(self._active[entry], self._clock + seconds)

    def _end(self, entry: _Entry, *, continues: bool) -> _Entry | None:
        """Record that a job has ended, and return the thread's next one."""
        with self._lock:
            del self._active[entry]
            self._running[entry.key] -= 1
            if not self._running[entry.key]:
                del self._running[entry.key]
            self._ended += 1
            following = self._find_next() if continues else None
            if following:
                self._begin(following)
            elif self._is_idle():
                self._idle.notify_all()
            return following
