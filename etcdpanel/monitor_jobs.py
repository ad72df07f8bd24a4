"""The periodic jobs that run beside the health checks, each in a thread of its own."""

import logging
import math
import socket
import threading
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

from django.db import connection

from clusters.actions.alerts import evaluation
from clusters.actions.alerts.database_down import DatabaseAlert
from clusters.actions.automatic_maintenance import start_due_defragmentation
from clusters.actions.notifications.heartbeat import request_heartbeat
from clusters.actions.outages import check_broker
from clusters.actions.rollouts import runner
from clusters.core.alerts.panel_outages import CHECK_SECONDS
from clusters.engine import wiring
from clusters.engine.health.threads import logged_errors
from clusters.engine.live_reads import LiveReadJob
from clusters.engine.metrics.scraper import Scraper
from clusters.engine.monitor import worker_networks
from clusters.engine.read_requests import ReadRequestJob
from clusters.notifications.sender import send
from etcdpanel import notifier

log = logging.getLogger(__name__)

HUNG_AFTER_SECONDS = 60.0


class Job(NamedTuple):
    """A function that is called every `seconds`, or at once if it took longer.

    The job hangs if no call has returned for `hung_after` seconds.
    """

    name: str
    seconds: float
    tick: Callable[[], object]
    hung_after: float = HUNG_AFTER_SECONDS


def create_jobs() -> list[Job]:
    scraper, requests = Scraper(), ReadRequestJob()
    database = DatabaseAlert(socket.gethostname(), send)
    jobs = [
        # One call serves until the connection to the broker fails.
        Job("live-reads", 1.0, LiveReadJob(requests.notify).run, hung_after=math.inf),
        Job("read-requests", 0.02, requests.tick),
        Job("scraper", scraper.tick_seconds, scraper.tick),
        Job("alerts", evaluation.TICK_SECONDS, evaluation.Evaluator().tick),
        Job("notifications", notifier.TICK_SECONDS, notifier.Notifier().tick),
        Job("heartbeat-url", 5.0, partial(request_heartbeat, send)),
        Job("broker-check", CHECK_SECONDS, partial(_run_and_close, check_broker)),
        Job("database-check", CHECK_SECONDS, partial(_run_and_close, database.check)),
        # Both wait for health checks, each for at most 10 seconds.
        Job(
            "rollouts",
            runner.TICK_SECONDS,
            partial(_run_and_close, runner.advance_rollouts),
            math.inf,
        ),
        Job(
            "defragmentation",
            10.0,
            partial(_run_and_close, start_due_defragmentation),
            math.inf,
        ),
        # Each send has a deadline of its own.
        Job(
            "database-alert",
            CHECK_SECONDS,
            partial(_run_and_close, database.tick),
            hung_after=math.inf,
        ),
    ]
    if wiring.may_run_in_container():
        join = partial(_run_and_close, worker_networks.join_missing_networks)
        # Each call to an engine has a timeout.
        jobs.append(Job("networks", worker_networks.TICK_SECONDS, join, math.inf))
    return jobs


def _run_and_close(tick: Callable[[], object]) -> None:
    """Keep no PostgreSQL connection between calls. SQLite is slow to reopen."""
    tick()
    if connection.vendor != "sqlite":
        connection.close()


class JobRunner:
    """Runs the jobs, and notices one that hangs or whose thread has died."""

    def __init__(
        self, jobs: Sequence[Job], clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._jobs, self._clock = jobs, clock
        self._returned_at = {job.name: clock() for job in jobs}
        self._hung: set[str] = set()

    def start(self) -> None:
        for job in self._jobs:
            threading.Thread(
                target=self._repeat, args=[job], name=job.name, daemon=True
            ).start()

    def is_responding(self) -> bool:
        """Return whether no job hangs, and log each one that has begun to."""
        hung = {
            job.name
            for job in self._jobs
            if self._clock() - self._returned_at[job.name] > job.hung_after
        }
        for name in hung - self._hung:
            log.error("The job %s is not responding.", name)
        self._hung = hung
        return not hung

    def run_once(self, job: Job) -> None:
        with logged_errors(f"The job {job.name}"):
            job.tick()
        self._returned_at[job.name] = self._clock()

    def _repeat(self, job: Job) -> None:
        pause = threading.Event()
        while True:
            ends = time.monotonic() + job.seconds
            self.run_once(job)
            pause.wait(ends - time.monotonic())
