"""The doorbell: look at one thing. Every task may come twice, or not at all."""

import os
import uuid
from collections.abc import Callable

from billiard.process import current_process
from celery import shared_task

from clusters.engine import (
    checking,
    copy_process,
    logins,
    places,
    run,
    scheduled,
    shutdown,
    sweep,
    token_writing,
    watch_stores,
    wiring,
)
from clusters.models import Operation

# A look that nobody took within so many seconds is not worth it any more.
WATCH_EXPIRES = 10


@shared_task(soft_time_limit=3500, time_limit=3600)
def run_operation(operation_id: str) -> None:
    """Go on with one operation; a pull over a slow line may take its time."""
    run.advance_operation(uuid.UUID(operation_id))


@shared_task
def run_check(check_id: str) -> None:
    checking.run_check(uuid.UUID(check_id))


@shared_task(name="clusters.tasks.sweep")
def sweep_once() -> None:
    sweep.record_task()
    enqueue_pending()


@shared_task
def watch_hosts() -> None:
    """Check all hosts now; the health monitor does the periodic checks."""
    sweep.record_task()
    sweep.check_hosts()


@shared_task
def watch_clusters() -> None:
    """Check all clusters and discovery stores.

    A worker leaves out the clusters that a health monitor is taking care of.
    """
    if watch_clusters.request.called_directly or watch_clusters.request.is_eager:
        sweep.check_clusters()
    else:
        sweep.check_unclaimed()
    watch_stores.observe_stores()


@shared_task
def watch_cluster(cluster_id: str) -> None:
    """Observe one cluster for a request that waits for the result."""
    sweep.observe_one(uuid.UUID(cluster_id))


@shared_task
def watch_snapshots() -> None:
    """Follow what lies in the folder of snapshots, and what people decided about it."""
    _maintain_snapshots()
    for destination_id in places.get_due_destinations():
        visit_place.delay(destination_id)


@shared_task
def visit_place(place_id: int) -> None:
    """Copy snapshots to one place, and bring back what is needed.

    A worker only starts the process that does it; a direct call does it here.
    """
    if not wiring.get_snapshot_catalog().is_usable():
        return
    if visit_place.request.called_directly or visit_place.request.is_eager:
        places.sync_destination(
            place_id, wiring.get_snapshot_catalog(), shutdown.is_stop_requested
        )
    elif (
        place_id in places.get_due_destinations()
    ):  # a late duplicate must not cut a pause short
        # Processes of the pool are replaced now and then; their parent stays.
        in_pool = getattr(current_process(), "index", None) is not None
        copy_process.start_sync_process(
            place_id, os.getppid() if in_pool else os.getpid()
        )


def _maintain_snapshots() -> None:
    wiring.get_snapshot_catalog().maintain()
    scheduled.start_due_snapshots()
    scheduled.start_due_verification()


@shared_task
def watch_store(store_id: str) -> None:
    watch_stores.observe_store(int(store_id))


@shared_task
def settle_token(token_id: str) -> None:
    """Write a token that was asked for, or take the keys of a burnt one away."""
    token_writing.process_token(uuid.UUID(token_id))


@shared_task
def settle_login(trial_id: str) -> None:
    """Try a login that somebody waits for."""
    logins.run_credential_test(uuid.UUID(trial_id))


def enqueue_pending() -> None:
    """Ring for everything that waits or was left by a dead worker."""
    enqueue_operations()
    enqueue_pending_requests()


def enqueue_operations() -> None:
    sweep.enqueue_due_operations(lambda pk: run_operation.delay(str(pk)))


def enqueue_pending_requests() -> None:
    """What people wait for beside operations; seldom is one of their messages lost."""
    for check_id in sweep.get_pending_checks():
        run_check.delay(str(check_id))
    for token_id in sweep.get_pending_tokens():
        settle_token.delay(str(token_id))
    for trial_id in logins.get_pending_credential_tests():
        settle_login.delay(str(trial_id))


def enqueue_health_checks() -> None:
    """Ring for a look at everything, now."""
    watch_hosts.apply_async(expires=WATCH_EXPIRES)
    watch_clusters.apply_async(expires=WATCH_EXPIRES)


def is_overdue() -> bool:
    """Return whether host checks or periodic tasks have not run for long."""
    return sweep.is_overdue() or sweep.are_tasks_stalled()


def reconcile(
    is_asked_to_end: Callable[[], bool], *, background_copies: bool = False
) -> int:
    """Do the work of the workers and the scheduler here, without a broker.

    Returns the number of operations resumed. `background_copies` is for a caller that
    repeats this: copies to backup destinations continue for as long as its process
    lives, and clusters are only checked when they are due.
    """
    sweep.record_task()
    sweep.check_hosts()
    with shutdown.extra_stop_check(is_asked_to_end):
        advanced = sweep.enqueue_due_operations(run.advance_operation)
    for check_id in sweep.get_pending_checks():
        checking.run_check(check_id)
    for token_id in sweep.get_pending_tokens():
        token_writing.process_token(token_id)
    for trial_id in logins.get_pending_credential_tests():
        logins.run_credential_test(trial_id)
    (sweep.check_unclaimed if background_copies else sweep.check_clusters)()
    watch_stores.observe_stores()
    _maintain_snapshots()
    for destination_id in places.get_due_destinations():
        if not wiring.get_snapshot_catalog().is_usable():
            break
        if background_copies:
            copy_process.start_sync_process(destination_id, os.getpid())
            continue
        places.sync_destination(
            destination_id,
            wiring.get_snapshot_catalog(),
            lambda: is_asked_to_end() or has_work(),
        )
    return advanced


def has_work() -> bool:
    """Whether an operation waits for whoever is free."""
    return Operation.claimable().exists()


# The names that earlier releases exported.
ring_operations = enqueue_operations
ring_questions = enqueue_pending_requests
ring_waiting = enqueue_pending
watch_all = enqueue_health_checks
