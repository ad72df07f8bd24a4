"""The lookout of a worker: it looks for work beside the bell and the scheduler.

It enqueues waiting work, and the checks of hosts and clusters when no periodic task has
run for long. While there is no broker, or no pool process takes the messages (all may
be busy with long pulls), it keeps a process that does the work itself
(`manage.py reconcile --forever`).
"""

import logging
import os
import subprocess
import sys
import threading
import time
from collections.abc import Callable

from celery.worker import state
from django.db import Error as DatabaseFault
from django.db import connection
from kombu.exceptions import OperationalError

from clusters import tasks
from etcdpanel.celery import app, show_pulse
from etcdpanel.home import ROOT

log = logging.getLogger(__name__)

LOOK_EVERY = 0.5
# For all but operations, which continue at once after a crash.
LOOK_AROUND_EVERY = 5.0
# So long whoever is rung for has to come.
PATIENCE = 10.0
# Its start costs more than its stay.
SUBSTITUTE_STAYS = 60.0
STOP_SECONDS = 5.0

# A child of the pool that is forked during a look would take SQLite's open files and
# locks for its own, and read and write past the others.
_looking = threading.RLock()
os.register_at_fork(
    before=_looking.acquire,
    after_in_parent=_looking.release,
    after_in_child=_looking.release,
)


class Lookout:
    """A thread of the worker's main process, from its start to its stop."""

    def __init__(self, processes: int) -> None:
        self._processes = processes
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._run, name="lookout", daemon=True)
        self._fallback = Substitute()
        self._overdue_since: float | None = None
        self._last_slow_poll = -LOOK_AROUND_EVERY

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._stop.set()
        self._thread.join(STOP_SECONDS)
        self._fallback.stop()

    def _run(self) -> None:
        self._run_safely(
            self._poll
        )  # before all else: who died may have held an operation
        self._run_safely(tasks.watch_all)
        while not self._stop.wait(LOOK_EVERY):
            if is_busy(self._processes):
                show_pulse()
            if self._fallback.is_running and not broker_answers():
                show_pulse()
                continue
            if self._fallback.age > SUBSTITUTE_STAYS:
                self._fallback.stop()
            self._run_safely(self._poll)

    def _poll(self) -> None:
        tasks.ring_operations()
        now = time.monotonic()
        if now - self._last_slow_poll >= LOOK_AROUND_EVERY:
            self._last_slow_poll = now
            self._slow_poll()

    def _slow_poll(self) -> None:
        tasks.ring_questions()
        if not tasks.is_overdue():
            self._overdue_since = None
        elif self._overdue_since is None:
            self._overdue_since = time.monotonic()
            tasks.watch_all()
        elif time.monotonic() - self._overdue_since > PATIENCE:
            self._fallback.start()

    def _run_safely(self, look: Callable[[], None]) -> None:
        try:
            look_alone(look)
        except DatabaseFault as error:
            log.warning("Could not read the database: %s", error)
        except OperationalError as error:
            log.warning("The broker does not answer: %s", error)
            self._fallback.start()


def look_alone(look: Callable[[], None]) -> None:
    """While no process is forked; afterwards the database is closed."""
    with _looking:
        try:
            look()
        finally:
            connection.close()


class Substitute:
    """The process that works while nobody hears the bell."""

    def __init__(self) -> None:
        self._process: subprocess.Popen[bytes] | None = None
        self._started = 0.0

    @property
    def age(self) -> float:
        return time.monotonic() - self._started

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.poll() is None

    def start(self) -> None:
        if not self.is_running:
            log.warning("No worker takes tasks: a separate process does the work now.")
            self._started = time.monotonic()
            command = [sys.executable, "-m", "django", "reconcile", "--forever"]
            self._process = subprocess.Popen(command, cwd=ROOT)  # noqa: S603  # ours

    def stop(self) -> None:
        """An operation that it holds is gone on with by whoever comes next."""
        process, self._process = self._process, None
        if process is None:
            return
        process.terminate()
        try:
            process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def is_busy(processes: int) -> bool:
    """Whether all of the pool is at work, so that no message is taken just now."""
    return len(state.active_requests) >= processes


def broker_answers() -> bool:
    try:
        with app.connection_for_write() as wire:
            wire.ensure_connection(max_retries=0, timeout=1)
    except (OperationalError, OSError):
        return False
    return True
