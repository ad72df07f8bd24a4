"""The periodic jobs that run beside the health checks, each in a thread of its own."""

import threading
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from clusters.actions.alerts import evaluation
from clusters.actions.notifications.heartbeat import request_heartbeat
from clusters.engine.health.threads import logged_errors
from clusters.engine.live_reads import LiveReadJob
from clusters.engine.metrics.scraper import Scraper
from clusters.notifications.sender import send
from etcdpanel import notifier


class Job(NamedTuple):
    """A function that is called every `seconds`, or at once if it took longer."""

    name: str
    seconds: float
    tick: Callable[[], object]


def start_jobs() -> None:
    for job in _create_jobs():
        threading.Thread(target=_repeat, args=[job], name=job.name, daemon=True).start()


def _create_jobs() -> list[Job]:
    scraper = Scraper()
    return [
        Job("live-reads", 1.0, LiveReadJob().run),
        Job("scraper", scraper.tick_seconds, scraper.tick),
        Job("alerts", evaluation.TICK_SECONDS, evaluation.Evaluator().tick),
        Job("notifications", notifier.TICK_SECONDS, notifier.Notifier().tick),
        Job("heartbeat-url", 5, partial(request_heartbeat, send)),
    ]


def _repeat(job: Job) -> None:
    pause = threading.Event()
    while True:
        ends = time.monotonic() + job.seconds
        with logged_errors():
            job.tick()
        pause.wait(ends - time.monotonic())
