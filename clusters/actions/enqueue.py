"""Enqueue Celery tasks. The sweep picks up work whose message was lost.

Requests do not wait for the broker: a dead one fails at once, but a hung one would
block them for half a minute. Tasks are sent by name because importing them would load
the engine into each web process, a third of its startup time.
"""

import logging
import threading
import uuid

from celery import current_app
from kombu.exceptions import OperationalError

from clusters import log_notifications

log = logging.getLogger(__name__)

# A healthy broker accepts a message in a millisecond or two.
SEND_TIMEOUT_SECONDS = 0.3
# A hung broker can block this many threads; further messages are dropped.
MAX_SENDER_THREADS = 4
_sender_slots = threading.BoundedSemaphore(MAX_SENDER_THREADS)


def enqueue_operation(operation_id: uuid.UUID) -> None:
    log_notifications.notify_new_lines(
        str(operation_id)
    )  # stream the request's log line
    _enqueue("run_operation", operation_id)


def enqueue_host_checks() -> None:
    """Enqueue a health check of all hosts ahead of schedule."""
    _enqueue("watch_hosts")


def enqueue_cluster_check(cluster_id: uuid.UUID) -> bool:
    """Enqueue a health check of one cluster; False if the broker rejects it."""
    return _enqueue("watch_cluster", cluster_id)


def enqueue_preflight(check_id: uuid.UUID) -> None:
    _enqueue("run_check", check_id)


def enqueue_store_check(store_id: int) -> None:
    _enqueue("watch_store", store_id)


def enqueue_token_request(token_id: uuid.UUID) -> None:
    _enqueue("settle_token", token_id)


def enqueue_credentials_test(trial_id: uuid.UUID) -> None:
    _enqueue("settle_login", trial_id)


def enqueue_snapshot_maintenance() -> None:
    """Enqueue pending snapshot file changes ahead of schedule."""
    _enqueue("watch_snapshots")


def has_external_broker() -> bool:
    """Return whether messages can reach a worker; `memory://` is in-process."""
    return not str(current_app.conf.broker_url).startswith("memory:")


def _enqueue(task: str, *args: uuid.UUID | int) -> bool:
    name = f"clusters.tasks.{task}"
    if not _sender_slots.acquire(blocking=False):
        log.warning("The broker is unresponsive: %s %s was not enqueued", name, args)
        return False
    failed = threading.Event()
    str_args = tuple(str(subject) for subject in args)
    sender = threading.Thread(
        target=_send_task, args=(name, str_args, failed), name="bell", daemon=True
    )
    sender.start()
    sender.join(SEND_TIMEOUT_SECONDS)
    return not failed.is_set()


def _send_task(name: str, args: tuple[str, ...], failed: threading.Event) -> None:
    try:
        current_app.send_task(name, args)
    except OperationalError as error:
        failed.set()
        log.warning("The broker did not take %s %s: %s", name, args, error)
    finally:
        _sender_slots.release()
