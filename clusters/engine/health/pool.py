"""A thread pool in which jobs that hang delay only jobs with the same key."""

import threading
from collections import Counter, deque
from collections.abc import Callable, Hashable
from dataclasses import dataclass

from django.db import connection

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
    """

    running_per_key: int
    active_per_key: int
    active: int
    active_seconds: float


def deactivate(after: float) -> None:
    """Count this thread's job as active for `after` more seconds at most."""
    if shorten := getattr(_current, "shorten", None):
        shorten(after)


class KeyedThreadPool:
    """Runs each job in a daemon thread, taking the keys in turn."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._lock = threading.Lock()
        self._changed = threading.Condition(self._lock)
        self._idle = threading.Condition(self._lock)
        self._queues: dict[Hashable, deque[Job]] = {}
        self._running: Counter[Hashable] = Counter()
        self._active: dict[object, tuple[Hashable, float]] = {}
        self._is_dispatching = False
        # Advances only while no job ends. By real time, jobs that are merely short of
        # CPU would seem to be waiting, and ever more of them would be started.
        self._clock = 0.0

    def submit(self, key: Hashable, job: Job) -> None:
        with self._lock:
            self._queues.setdefault(key, deque()).append(job)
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
        with self._lock:
            return sum(
                len(queue)
                for key, queue in self._queues.items()
                if self._running[key] <= self._limits.active_per_key
            )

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
        if not (self._start_next() or self._changed.wait(_POLL_SECONDS)):
            self._clock += _POLL_SECONDS

    def _start_next(self) -> bool:
        limits, now = self._limits, self._clock
        active = [key for key, until in self._active.values() if until > now]
        if len(active) >= limits.active:
            return False
        for key in self._queues:
            if (
                self._running[key] < limits.running_per_key
                and active.count(key) < limits.active_per_key
            ):
                self._start(key, now + limits.active_seconds)
                return True
        return False

    def _start(self, key: Hashable, active_until: float) -> None:
        token, queue = object(), self._queues[key]
        arguments = (key, token, queue[0])
        threading.Thread(target=self._run, args=arguments, daemon=True).start()
        self._active[token] = (key, active_until)
        self._running[key] += 1
        queue.popleft()
        del self._queues[key]
        if queue:  # behind the other keys
            self._queues[key] = queue

    def _run(self, key: Hashable, token: object, job: Job) -> None:
        def shorten(seconds: float) -> None:
            with self._lock:
                until = min(self._active[token][1], self._clock + seconds)
                self._active[token] = (key, until)

        _current.shorten = shorten
        try:
            with logged_errors():
                job()
            connection.close()
        finally:
            with self._lock:
                del self._active[token]
                self._running -= Counter([key])
                self._changed.notify()
                if self._is_idle():
                    self._idle.notify_all()
