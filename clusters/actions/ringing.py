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
PATIENCE_SECONDS = 0.3
# So many hands may be held by a broker that hangs; then nobody rings any more.
MOST_HANDS = 4
_hands = threading.BoundedSemaphore(MOST_HANDS)


def ring_operation(operation_id: uuid.UUID) -> None:
    wakeup.announce(str(operation_id))  # the line that says what was asked
    _ring("run_operation", operation_id)


def ring_watch() -> None:
    """For a look at the hosts, before the next one is due."""
    _ring("watch_hosts")


def ring_cluster(cluster_id: uuid.UUID) -> bool:
    """Request an observation of one cluster; False if the broker refuses it."""
    return _ring("watch_cluster", cluster_id)


def ring_check(check_id: uuid.UUID) -> None:
    _ring("run_check", check_id)


def ring_store(store_id: int) -> None:
    _ring("watch_store", store_id)


def ring_token(token_id: uuid.UUID) -> None:
    _ring("settle_token", token_id)


def ring_login(trial_id: uuid.UUID) -> None:
    _ring("settle_login", trial_id)


def ring_snapshots() -> None:
    """For what was decided about files, before the next look is due."""
    _ring("watch_snapshots")


def has_external_broker() -> bool:
    """Whether messages can reach a worker: `memory://` keeps them in this process."""
    return not str(current_app.conf.broker_url).startswith("memory:")


def _ring(task: str, *subjects: uuid.UUID | int) -> bool:
    name = f"clusters.tasks.{task}"
    if not _hands.acquire(blocking=False):
        log.warning(
            "The broker is unresponsive: %s %s was not enqueued", name, subjects
        )
        return False
    refused = threading.Event()
    told = tuple(str(subject) for subject in subjects)
    hand = threading.Thread(
        target=_press, args=(name, told, refused), name="bell", daemon=True
    )
    hand.start()
    hand.join(PATIENCE_SECONDS)
    return not refused.is_set()


def _press(name: str, subjects: tuple[str, ...], refused: threading.Event) -> None:
    try:
        current_app.send_task(name, subjects)
    except OperationalError as error:
        refused.set()
        log.warning("The broker did not take %s %s: %s", name, subjects, error)
    finally:
        _hands.release()
