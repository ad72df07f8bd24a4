"""Record refused requests, outside their transaction and at a bounded rate."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from datetime import timedelta

from django.db import Error as DatabaseError

from clusters.actions.audit.entries import (
    ClusterArgument,
    Requester,
    build_entry,
    save_if_possible,
)
from clusters.models.audit import AuditEntry, Outcome

log = logging.getLogger(__name__)

WINDOW = timedelta(hours=1)
# Refusals per window. The limits of anonymous clients apply to each action separately,
# so that invalid tokens do not hide failed logins.
MAX_PER_USER = 600
MAX_PER_ADDRESS = 20
MAX_ANONYMOUS = 100
LIMIT_REACHED = "audit_limit_reached"


@dataclass(slots=True)
class DeferredRefusals:
    """The refusals of one HTTP request."""

    entries: list[AuditEntry] = field(default_factory=list)
    is_open: bool = True


_deferred: ContextVar[DeferredRefusals | None] = ContextVar("refusals", default=None)


@contextmanager
def defer_refusals() -> Iterator[DeferredRefusals]:
    """Write refusals when the block ends, so that no rollback inside it loses them."""
    deferred = DeferredRefusals()
    token = _deferred.set(deferred)
    try:
        yield deferred
    finally:
        _deferred.reset(token)
        deferred.is_open = False  # a streamed response keeps a copy of the context
        for entry in deferred.entries:
            _store(entry)


def record_refusal(
    actor: Requester,
    action: str,
    code: str,
    *,
    target: str = "",
    cluster: ClusterArgument = None,
    outcome: Outcome = Outcome.DENIED,
) -> None:
    """Record a refusal by its error code; messages can quote what the user typed.

    For a client that is not logged in, pass an actor without a user. A database error
    is only logged, so that the client still learns why it was refused.
    """
    try:
        entry = build_entry(actor, action, target=target, cluster=cluster)
    except DatabaseError as error:
        log.warning("The refusal of %s was not recorded: %s", action, error)
        return
    entry.outcome, entry.code = outcome, code[:60]
    deferred = _deferred.get()
    if deferred is not None and deferred.is_open:
        deferred.entries.append(entry)
    else:
        _store(entry)


def record_anonymous(actor: Requester, action: str, *, target: str) -> None:
    """Record a success that needs no login, within the limits of refusals."""
    _store(build_entry(actor, action, target=target, cluster=None))


def _store(entry: AuditEntry) -> None:
    try:
        # Counted before the transaction, so that a flood takes no write lock.
        remaining = _count_remaining(entry)
    except DatabaseError as error:
        log.warning("Not recorded in the audit log: %s (%s)", entry, error)
        return
    if remaining == 1:
        entry.new = {LIMIT_REACHED: True}
    if remaining > 0:
        save_if_possible(entry)


def _count_remaining(entry: AuditEntry) -> int:
    recent = AuditEntry.objects.filter(
        user_name=entry.user_name, at__gt=entry.at - WINDOW
    )
    if entry.user_name:
        accepted = (Outcome.SUCCEEDED, Outcome.STARTED)
        return MAX_PER_USER - recent.exclude(outcome__in=accepted).count()
    similar = recent.filter(action=entry.action)
    addresses = list(similar.values_list("address", flat=True))
    return min(
        MAX_ANONYMOUS - len(addresses), MAX_PER_ADDRESS - addresses.count(entry.address)
    )
