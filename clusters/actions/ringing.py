"""Ring the doorbell after a commit. A lost ring costs a moment: the sweep finds it.

Whoever asks never waits for the broker: a dead one refuses at once, but one that hangs
would hold a request for half a minute. Tasks are called by name: importing them would
load the engine into each web process, a third of its start.
"""

import logging
import threading
import uuid

from celery import current_app
from kombu.exceptions import OperationalError

from clusters import wakeup

log = logging.getLogger(__name__)

# A broker that is well takes a message in a millisecond or two.
SEND_TIMEOUT_SECONDS = 0.3
# So many hands may be held by a broker that hangs; then nobody rings any more.
MAX_SENDER_THREADS = 4
_sender_slots = threading.BoundedSemaphore(MAX_SENDER_THREADS)


def enqueue_operation(operation_id: uuid.UUID) -> None:
    wakeup.notify_new_lines(str(operation_id))  # the line that says what was asked
    _enqueue("run_operation", operation_id)


def enqueue_host_checks() -> None:
    """For a look at the hosts, before the next one is due."""
    _enqueue("watch_hosts")


def enqueue_cluster_check(cluster_id: uuid.UUID) -> bool:
    """Request an observation of one cluster; False if the broker refuses it."""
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
    """For what was decided about files, before the next look is due."""
    _enqueue("watch_snapshots")


def has_external_broker() -> bool:
    """Whether messages can reach a worker: `memory://` keeps them in this process."""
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
