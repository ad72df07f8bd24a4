"""How the panel uses Celery, in Celery's own settings.

The message is only a doorbell: it may be lost (between the broker's POP and the
worker's note of it) and it may come twice. Operations live in the database;
docs/decisions/0001-doorbell.md.
"""

from kombu import Queue

from etcdpanel import env, home

PANEL_REDIS_URL = CELERY_BROKER_URL = env.secret(
    "ETCDPANEL_REDIS_URL", default=home.from_environment().embedded_broker_url()
)
# Delivered again when a worker dies (late), also when only its child did (lost):
# otherwise such a death counts as done.
CELERY_TASK_ACKS_LATE = True
CELERY_TASK_REJECT_ON_WORKER_LOST = True
# No hoarding: what waits here could run elsewhere.
CELERY_WORKER_PREFETCH_MULTIPLIER = 1
# The journal is the result.
CELERY_TASK_IGNORE_RESULT = True
CELERY_RESULT_BACKEND = None
# A message is never code.
CELERY_TASK_SERIALIZER = CELERY_RESULT_SERIALIZER = "json"
CELERY_ACCEPT_CONTENT = ["json"]
CELERY_BROKER_TRANSPORT_OPTIONS = {
    # Short is fine, for a duplicate loses the claim. The timeout alone does not
    # set the time to recover: without the next two lines it is 100 s longer.
    "visibility_timeout": 60,
    "unacked_restore_interval": 5,
    "unacked_restore_throttle": 1,
    # A broker that went silent is noticed in seconds, not after TCP's hours.
    "socket_timeout": 10,
    "socket_connect_timeout": 5,
    "socket_keepalive": True,
    "health_check_interval": 10,
}
# A worker waits for its broker as long as it takes.
CELERY_BROKER_CONNECTION_RETRY_ON_STARTUP = True
CELERY_BROKER_CONNECTION_MAX_RETRIES = None
# A door does not: at most 0.3 s, then the sweep rings.
CELERY_TASK_PUBLISH_RETRY_POLICY = {
    "max_retries": 2,
    "interval_start": 0,
    "interval_step": 0.1,
    "interval_max": 0.2,
}
# On SIGTERM (mapped to SIGQUIT by who starts the worker) the calls that are out may
# end (etcdpanel/ending.py); an idle worker goes at once, for no message ever waits in
# its memory for a time.
CELERY_WORKER_SOFT_SHUTDOWN_TIMEOUT = 20
CELERY_WORKER_ENABLE_SOFT_SHUTDOWN_ON_IDLE = False
# Of a slice, not of an operation; needs the prefork pool, others ignore it.
CELERY_TASK_SOFT_TIME_LIMIT = 75
CELERY_TASK_TIME_LIMIT = 90
# A leak costs one child, not the machine.
CELERY_WORKER_MAX_TASKS_PER_CHILD = 200
CELERY_WORKER_MAX_MEMORY_PER_CHILD = 250_000
# The lease, not the broker, says who owns an operation.
CELERY_WORKER_CANCEL_LONG_RUNNING_TASKS_ON_CONNECTION_LOSS = False
CELERY_WORKER_SEND_TASK_EVENTS = CELERY_TASK_TRACK_STARTED = False  # unheard
# Two queues, taken from in turn: many sweeps do not delay an operation.
CELERY_TASK_QUEUES = [Queue("ops"), Queue("sweep")]
CELERY_TASK_DEFAULT_QUEUE = "ops"
# Periodic tasks and their intervals in seconds. One that no worker takes within its
# interval expires, because the next does the same. Health checks are not among them:
# each worker runs those in a process of its own (etcdpanel/monitor.py).
PERIODIC = {"sweep": 5, "watch_snapshots": 10}
CELERY_TASK_ROUTES = {
    f"clusters.tasks.{name}": {"queue": "sweep"}
    for name in (*PERIODIC, "watch_hosts", "watch_clusters")
}
CELERY_BEAT_SCHEDULE = {
    name: {
        "task": f"clusters.tasks.{name}",
        "schedule": seconds,
        "options": {"expires": seconds},
    }
    for name, seconds in PERIODIC.items()
}
# Nothing to remember from one start to the next, so no file that may break.
CELERY_BEAT_SCHEDULER = "celery.beat.Scheduler"
