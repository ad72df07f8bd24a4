"""Claim an operation, work on it for a slice of time, and release or end it."""

import logging
import uuid

from django.db import InterfaceError, OperationalError, close_old_connections
from django.db.models.functions import Now

from clusters.core.plan import PLAN_VERSION
from clusters.engine import endings, shutdown, wiring
from clusters.engine.journal import Journal
from clusters.engine.lease import LeaseLostError
from clusters.engine.lease.owner import current_owner, is_alive
from clusters.engine.lease.presence import Presence
from clusters.engine.lease.takeover import free_if_left
from clusters.engine.outdated import DefinitionGuard, OutdatedError
from clusters.engine.planning import freeze_plan
from clusters.engine.runner import StepRunner
from clusters.models import Operation
from clusters.models.operation import ACTIVE, State

log = logging.getLogger(__name__)

# An operation that crashed its worker this often at one step is not retried.
MOST_CRASHES = 3
# Wait a moment after the database is back.
DATABASE_PAUSE = 1.0


def advance(operation_id: uuid.UUID) -> bool:
    """Go on with one operation; False when somebody else has it or it must wait.

    It waits for another process when this one is asked to end.
    """
    operation = Operation.objects.filter(pk=operation_id).first()
    if operation is None or shutdown.is_asked():
        return False
    free_if_left(operation)  # its message came again, before the sweep
    with Presence() as presence:
        me, lease = current_owner(), wiring.lease()
        crashed = not is_alive(operation.owner)
        if not operation.claim(me, lease, presence.acquire, crashed=crashed):
            return False
        journal = Journal(operation, lease)
        try:
            with journal.lease.heartbeat():
                _advance(journal)
        except LeaseLostError:
            log.warning(
                "The lease of %s is lost; this worker stops working on it.", operation
            )
            _let_the_next_begin(operation)
    return True


def _let_the_next_begin(operation: Operation) -> None:
    """Start the operation that waited for this one's last call to finish."""
    ended = Operation.objects.filter(pk=operation.pk).exclude(state__in=ACTIVE)
    if ended.exists():
        waiting = Operation.objects.filter(
            cluster_name=operation.cluster_name, state=State.QUEUED
        )
        waiting.filter(next_run_at__gt=Now()).update(next_run_at=Now())


def _advance(journal: Journal) -> None:
    try:
        _work(journal)
    except LeaseLostError:
        raise
    except OutdatedError as error:
        endings.outdated(journal, error.failure)
    except (OperationalError, InterfaceError) as error:
        # Not an error: the next attempt observes everything again, as after a crash.
        log.warning(
            "The database connection was lost during %s: %s", journal.operation, error
        )
        close_old_connections()
        journal.park(DATABASE_PAUSE)
    except Exception:
        endings.errored(journal)
        raise


def _work(journal: Journal) -> None:
    if journal.operation.crashes >= MOST_CRASHES:
        endings.poisoned(journal)
        return
    guard = DefinitionGuard(journal.operation)
    guard.check()
    if journal.operation.plan is None:
        freeze_plan(journal)
    elif journal.operation.plan_version != PLAN_VERSION:
        endings.planned_by_another(journal)
        return
    StepRunner(journal, guard).work()
