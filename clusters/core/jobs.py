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


class PeriodicJob(NamedTuple):
    """A function that is called every `seconds`, or at once if it took longer.

    `function` is `module:name`, or a task's name. For a method, the job's process has
    the object. That process is replaced if a call takes over `hung_after` seconds.
    Nothing times the calls of a `WORKER` or `WEB` job, so its limit is infinite.

    `in_reconcile` is what each pass of `reconcile` calls for the job, if anything:
    `SAME` for its function, or one that takes the pass.

    A job with `idle_seconds` returns whether it has more work. If not, it sleeps that
    long, or until one of `woken_by` occurs: an event, or the end of another job's call.
    For a job of the pool, the worker decides this; see `tasks.is_idle`.
    """

    name: str
    process: Process
    seconds: float
    function: str
    hung_after: float
    in_reconcile: str = ""
    idle_seconds: float = 0
    woken_by: tuple[str, ...] = ()


# The events in a health monitor. Any may be missed, which costs at most `idle_seconds`.
REQUEST = "request"  # the broker announced a request that waits in the database
OPERATION = "operation"  # the worker received an operation
CHECK = "check"  # a full health check has ended

SAME = "same"
# The limit of a job that makes any number of calls, each with a timeout of its own.
_MANY_CALLS = 1800

POOL, MONITOR, WORKER, WEB = Process
# `reconcile` keeps this order: it requests operations, runs them, checks the clusters,
# and then does what depends on their health.
_TABLE = (
    PeriodicJob(
        "rollouts",
        MONITOR,
        2,
        "clusters.actions.rollouts.runner:advance_rollouts",
        hung_after=_MANY_CALLS,
        in_reconcile=SAME,
    ),
    PeriodicJob(
        "defragmentation",
        MONITOR,
        10,
        "clusters.actions.automatic_maintenance:start_due_defragmentation",
        hung_after=_MANY_CALLS,
        in_reconcile=SAME,
    ),
    PeriodicJob(
        "revocation-restarts",
        MONITOR,
        2,
        "clusters.actions.members.revocation_restarts:start_revocation_restarts",
        hung_after=_MANY_CALLS,
        in_reconcile=SAME,
    ),
    # It never sleeps: no event tells of a worker's death. Other lost work can wait.
    PeriodicJob(
        "operation-poll",
        WORKER,
        0.5,
        "clusters.tasks:enqueue_operations",
        hung_after=inf,
        in_reconcile="clusters.engine.reconcile:run_operations",
    ),
    PeriodicJob(
        "slow-poll",
        WORKER,
        5,
        "etcdpanel.work_poller:WorkPoller._slow_poll",
        hung_after=inf,
        in_reconcile="clusters.engine.reconcile:run_requests",
    ),
    # It finds the same work as those two polls.
    PeriodicJob(
        "sweep", POOL, 5, "clusters.tasks.sweep", hung_after=90, idle_seconds=15
    ),
    PeriodicJob(
        "health-checks",
        MONITOR,
        0.5,
        "clusters.engine.monitor.loop:Monitor.tick",
        hung_after=60,
        in_reconcile="clusters.engine.reconcile:check_health",
        idle_seconds=3,
        woken_by=(OPERATION,),
    ),
    PeriodicJob(
        "migrations",
        POOL,
        10,
        "clusters.tasks.watch_migrations",
        hung_after=90,
        in_reconcile=SAME,
        idle_seconds=60,
    ),
    PeriodicJob(
        "checkup",
        POOL,
        10,
        "clusters.tasks.collect_checkup_evidence",
        hung_after=90,
        in_reconcile="clusters.engine.reconcile:collect_evidence",
        idle_seconds=60,
    ),
    # One call serves until the connection to the broker fails.
    PeriodicJob(
        "live-reads",
        MONITOR,
        1,
        "clusters.engine.live_reads:LiveReadJob.run",
        hung_after=inf,
    ),
    # While the broker is down, live-reads returns every second, which wakes this job.
    # If an announcement is lost, the poll must come within `BRIEF_WAIT_SECONDS`.
    PeriodicJob(
        "read-requests",
        MONITOR,
        0.02,
        "clusters.engine.read_requests:ReadRequestJob.tick",
        hung_after=60,
        in_reconcile="clusters.engine.reconcile:run_analyses",
        idle_seconds=2,
        woken_by=(REQUEST, "live-reads"),
    ),
    PeriodicJob(
        "snapshots",
        POOL,
        10,
        "clusters.tasks.watch_snapshots",
        hung_after=90,
        in_reconcile="clusters.engine.reconcile:run_backups",
        idle_seconds=30,
    ),
    # The scraper runs more often if needed, at least four times per metrics interval.
    PeriodicJob(
        "scraper",
        MONITOR,
        2,
        "clusters.engine.metrics.scraper:Scraper.tick",
        hung_after=60,
        idle_seconds=10,
        woken_by=(OPERATION,),
    ),
    PeriodicJob(
        "alerts",
        MONITOR,
        1,
        "clusters.actions.alerts.evaluation:Evaluator.tick",
        hung_after=60,
        idle_seconds=5,
        woken_by=(CHECK,),
    ),
    PeriodicJob(
        "notifications",
        MONITOR,
        0.5,
        "etcdpanel.notifier:Notifier.tick",
        hung_after=60,
        idle_seconds=30,
        woken_by=(REQUEST, "alerts"),
    ),
    PeriodicJob(
        "history",
        MONITOR,
        5,
        "clusters.actions.alerts.evaluation:delete_expired_history",
        hung_after=120,
        idle_seconds=60,
    ),
    PeriodicJob(
        "heartbeat-url",
        MONITOR,
        5,
        "clusters.actions.notifications.heartbeat:request_heartbeat",
        hung_after=60,
    ),
    PeriodicJob(
        "broker-check",
        MONITOR,
        5,
        "clusters.actions.outages:check_broker",
        hung_after=60,
    ),
    PeriodicJob(
        "database-check",
        MONITOR,
        5,
        "clusters.actions.alerts.database_down:DatabaseAlert.check",
        hung_after=60,
    ),
    # It counts the intervals without a database check.
    PeriodicJob(
        "database-alert",
        MONITOR,
        5,
        "clusters.actions.alerts.database_down:DatabaseAlert.tick",
        hung_after=_MANY_CALLS,
    ),
    PeriodicJob(
        "networks",
        MONITOR,
        2,
        "clusters.engine.monitor.worker_networks:join_missing_networks",
        hung_after=_MANY_CALLS,
        idle_seconds=10,
        woken_by=(OPERATION,),
    ),
    PeriodicJob(
        "worker-watch",
        WEB,
        5,
        "etcdpanel.worker_watch:WorkerWatch.tick",
        hung_after=inf,
        idle_seconds=20,
    ),
)
JOBS = {job.name: job for job in _TABLE}


def jobs_of(process: Process) -> list[PeriodicJob]:
    return [job for job in _TABLE if job.process is process]
