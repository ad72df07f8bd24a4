"""Thread pools for health checks, and a limit on their database connections."""

import logging
import threading
from collections import Counter, deque
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager

from django.db import InterfaceError, OperationalError, connection

log = logging.getLogger(__name__)

Job = Callable[[], object]

MAX_CONNECTIONS = 6

_slots = threading.Semaphore(MAX_CONNECTIONS)
_current = threading.local()


@contextmanager
def database_slot() -> Iterator[None]:
    """Wait for one of the process's slots, and close the connection afterwards."""
    with _slots:
        _current.has_slot = True
        try:
            yield
        finally:
            _current.has_slot = False
            connection.close()


@contextmanager
def network_call() -> Iterator[None]:
    """Free this thread's database slot, if it has one, during a call that may hang."""
    if not getattr(_current, "has_slot", False):
        yield
        return
    if connection.vendor != "sqlite":  # which has no limit, and is slow to reopen
        connection.close()
    _current.has_slot = False
    _slots.release()
    try:
        yield
    finally:
        _slots.acquire()
        _current.has_slot = True


class KeyedThreadPool:
    """Runs up to `threads_per_key` jobs of each key at once.

    Jobs that hang therefore delay only jobs with the same key. Threads end when their
    queue is empty, and do not keep the process from exiting.
    """

    def __init__(self, threads_per_key: int) -> None:
        self._limit = threads_per_key
        self._idle = threading.Condition()
        self._queues: dict[Hashable, deque[Job]] = {}
        self._threads: Counter[Hashable] = Counter()

    def submit(self, key: Hashable, job: Job) -> None:
        with self._idle:
            self._queues.setdefault(key, deque()).append(job)
            if self._threads[key] < self._limit:
                threading.Thread(target=self._work, args=[key], daemon=True).start()
                self._threads[key] += 1

    def wait(self, timeout: float | None = None) -> bool:
        """Wait until no job is left, and return False on a timeout."""
        with self._idle:
            return self._idle.wait_for(lambda: not self._queues, timeout)

    def _work(self, key: Hashable) -> None:
        while job := self._next(key):
            with logged_errors():
                job()
        connection.close()

    def _next(self, key: Hashable) -> Job | None:
        with self._idle:
            if self._queues[key]:
                return self._queues[key].popleft()
            self._threads[key] -= 1
            if not self._threads[key]:
                del self._queues[key], self._threads[key]
                self._idle.notify_all()
            return None


@contextmanager
def logged_errors() -> Iterator[None]:
    """Log any error, so that the thread continues with its next job."""
    try:
        yield
    except (OperationalError, InterfaceError) as error:
        log.warning("A health check could not use the database: %s", error)
        connection.close()
    except Exception:
        log.exception("A health check failed; the others continue.")
