"""The errors of a live read that no worker answered."""

from clusters.core.errors import Unavailable
from clusters.core.text import say

BROKER_UNREACHABLE = "broker_unreachable"
NO_WORKER = "no_worker"
WORKERS_BUSY = "workers_busy"
CODES = (BROKER_UNREACHABLE, NO_WORKER, WORKERS_BUSY)


def broker_error() -> Unavailable:
    return Unavailable(
        say("The panel is not running, or its broker does not respond."),
        code=BROKER_UNREACHABLE,
        advice=say("Start the panel. If it uses ETCDPANEL_REDIS_URL, check Redis."),
    )


def no_worker_error() -> Unavailable:
    return Unavailable(
        say("No worker of the panel responds."),
        code=NO_WORKER,
        advice=say("Start a worker, or read the log of the running ones."),
    )


def busy_error() -> Unavailable:
    return Unavailable(
        say("The workers are busy with other reads."),
        code=WORKERS_BUSY,
        advice=say("Try again in a moment."),
    )
