"""The table of all periodic jobs. The settings import it, so it must stay light."""

from enum import Enum, auto
from math import inf
from typing import NamedTuple


class Process(Enum):
    """Where a job runs, and so how many times a panel has it."""

    POOL = auto()  # once per panel, as a Celery task
    MONITOR = auto()  # once per worker, in a thread of its health monitor
    WORKER = auto()  # once per worker, in its main process
    WEB = auto()  # once per web process


class Job(NamedTuple):
    """A function that is called every `seconds`, or at once if it took longer.

    `function` is a dotted path, or a task's name. It is empty if the job's process
    supplies the function, as for a job that keeps state. The process is replaced if a
    call takes over `hung_after` seconds. With `in_reconcile`, each pass of `reconcile`
    calls the function too.

    A job with `idle_seconds` returns whether it has more work. If not, it sleeps that
    long, or until one of `woken_by` occurs: an event, or the end of another job's call.
    For a job of the pool, the worker decides this; see `tasks.is_idle`.
    """

    name: str
    process: Process
    seconds: float
    function: str = ""
    hung_after: float = 60
    in_reconcile: bool = False
    idle_seconds: float = 0
    woken_by: tuple[str, ...] = ()


# The events in a health monitor. Any may be missed, which costs at most `idle_seconds`.
REQUEST = "request"  # the broker announced a request that waits in the database
OPERATION = "operation"  # the worker received an operation
CHECK = "check"  # a full health check has ended

POOL, MONITOR, WORKER, WEB = Process
_TABLE = (
    # These three are not `in_reconcile`: `tasks.reconcile` does their work inline.
    Job("sweep", POOL, 5, "clusters.tasks.sweep", 90, idle_seconds=15),
    Job("snapshots", POOL, 10, "clusters.tasks.watch_snapshots", 90, idle_seconds=30),
    Job(
        "checkup",
        POOL,
        10,
        "clusters.tasks.collect_checkup_evidence",
        90,
        idle_seconds=60,
    ),
    Job("health-checks", MONITOR, 0.5, idle_seconds=3, woken_by=(OPERATION,)),
    # One call serves until the connection to the broker fails.
    Job("live-reads", MONITOR, 1, hung_after=inf),
    # While the broker is down, live-reads returns every second, which wakes this job.
    # If an announcement is lost, the poll must come within `BRIEF_WAIT_SECONDS`.
    Job(
        "read-requests", MONITOR, 0.02, idle_seconds=2, woken_by=(REQUEST, "live-reads")
    ),
    # The scraper runs more often if needed, at least four times per metrics interval.
    Job("scraper", MONITOR, 2, idle_seconds=10, woken_by=(OPERATION,)),
    Job("alerts", MONITOR, 1, idle_seconds=5, woken_by=(CHECK,)),
    Job("notifications", MONITOR, 0.5, idle_seconds=30, woken_by=(REQUEST, "alerts")),
    Job(
        "history",
        MONITOR,
        5,
        "clusters.actions.alerts.evaluation.delete_expired_history",
        hung_after=120,
        idle_seconds=60,
    ),
    Job("heartbeat-url", MONITOR, 5),
    Job("broker-check", MONITOR, 5, "clusters.actions.outages.check_broker"),
    Job("database-check", MONITOR, 5),
    # It counts the intervals without a database check. Each send has its own deadline.
    Job("database-alert", MONITOR, 5, hung_after=inf),
    # Both wait for health checks, each for at most 10 seconds.
    Job(
        "rollouts",
        MONITOR,
        2,
        "clusters.actions.rollouts.runner.advance_rollouts",
        hung_after=inf,
        in_reconcile=True,
    ),
    Job(
        "defragmentation",
        MONITOR,
        10,
        "clusters.actions.automatic_maintenance.start_due_defragmentation",
        hung_after=inf,
        in_reconcile=True,
    ),
    # Each call to an engine has a timeout.
    Job("networks", MONITOR, 2, hung_after=inf, idle_seconds=10, woken_by=(OPERATION,)),
    # It never sleeps: no event tells of a worker's death. Other lost work can wait.
    Job("operation-poll", WORKER, 0.5, hung_after=inf),
    Job("slow-poll", WORKER, 5, hung_after=inf),
    Job("worker-watch", WEB, 5, hung_after=inf, idle_seconds=20),
)
JOBS = {job.name: job for job in _TABLE}


def jobs_of(process: Process) -> list[Job]:
    return [job for job in _TABLE if job.process is process]
