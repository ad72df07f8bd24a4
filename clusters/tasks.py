"""The doorbell: look at one thing. Every task may come twice, or not at all."""

import uuid
from collections.abc import Callable

from celery import shared_task

from clusters.engine import (
    checking,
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
    run.advance(uuid.UUID(operation_id))


@shared_task
def run_check(check_id: str) -> None:
    checking.run_check(uuid.UUID(check_id))


@shared_task(name="clusters.tasks.sweep")
def sweep_once() -> None:
    ring_waiting()


@shared_task
def watch_hosts() -> None:
    sweep.look_at_hosts()


@shared_task
def watch_clusters() -> None:
    sweep.look_at_clusters()
    watch_stores.look_at_all()


@shared_task
def watch_cluster(cluster_id: str) -> None:
    """Observe one cluster for a request that waits for the result."""
    sweep.observe_one(int(cluster_id))


@shared_task
def watch_snapshots() -> None:
    """Follow what lies in the folder of snapshots, and what people decided about it."""
    _look_at_snapshots()
    for place_id in places.due():
        visit_place.delay(place_id)


@shared_task
def visit_place(place_id: int) -> None:
    """Copy snapshots to one place, and bring back what is needed."""
    if wiring.shelf().is_usable():
        places.visit(place_id, wiring.shelf(), shutdown.is_asked)


def _look_at_snapshots() -> None:
    wiring.shelf().look()
    scheduled.take_due()
    scheduled.prove_due()


@shared_task
def watch_store(store_id: str) -> None:
    watch_stores.look_at(int(store_id))


@shared_task
def settle_token(token_id: str) -> None:
    """Write a token that was asked for, or take the keys of a burnt one away."""
    token_writing.settle(uuid.UUID(token_id))


@shared_task
def settle_login(trial_id: str) -> None:
    """Try a login that somebody waits for."""
    logins.settle(uuid.UUID(trial_id))


def ring_waiting() -> None:
    """Ring for everything that waits or was left by a dead worker."""
    ring_operations()
    ring_questions()


def ring_operations() -> None:
    sweep.take_over(lambda pk: run_operation.delay(str(pk)))


def ring_questions() -> None:
    """What people wait for beside operations; seldom is one of their messages lost."""
    for check_id in sweep.waiting_checks():
        run_check.delay(str(check_id))
    for token_id in sweep.waiting_tokens():
        settle_token.delay(str(token_id))
    for trial_id in logins.waiting_logins():
        settle_login.delay(str(trial_id))


def watch_all() -> None:
    """Ring for a look at everything, now."""
    watch_hosts.apply_async(expires=WATCH_EXPIRES)
    watch_clusters.apply_async(expires=WATCH_EXPIRES)


def is_overdue() -> bool:
    """Whether nobody has looked at the hosts for long: the scheduler is silent."""
    return sweep.is_overdue()


def reconcile(is_asked_to_end: Callable[[], bool]) -> int:
    """Do here and now what the bell and beat would have others do.

    Returns how many operations were gone on with. It needs no broker.
    """
    sweep.look_at_hosts()
    with shutdown.asked_by(is_asked_to_end):
        advanced = sweep.take_over(run.advance)
    for check_id in sweep.waiting_checks():
        checking.run_check(check_id)
    for token_id in sweep.waiting_tokens():
        token_writing.settle(token_id)
    for trial_id in logins.waiting_logins():
        logins.settle(trial_id)
    sweep.look_at_clusters()
    watch_stores.look_at_all()
    _look_at_snapshots()
    for place_id in places.due():
        if not wiring.shelf().is_usable():
            break
        places.visit(place_id, wiring.shelf(), lambda: is_asked_to_end() or has_work())
    return advanced


def has_work() -> bool:
    """Whether an operation waits for whoever is free."""
    return Operation.claimable().exists()
