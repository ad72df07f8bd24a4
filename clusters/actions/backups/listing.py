"""List the destinations before a request chooses the newest data."""

from datetime import timedelta

from django.db import connection
from django.db.models import Q
from django.utils import timezone

from clusters.actions.enqueue import enqueue_destination_sync, has_external_broker
from clusters.actions.waiting import wait_until
from clusters.core.errors import Problem, warning_problem
from clusters.core.text import say
from clusters.models import Destination

TIMEOUT_SECONDS = 30.0
_REPEAT_SECONDS = 2
# A request that follows its own preview does not list again.
_FRESH = timedelta(seconds=3)
# Nor does it wait again for a destination that did not answer.
_SILENCE_REMEMBERED = timedelta(minutes=3)


def await_first_listings() -> None:
    """Wait for new destinations, which may have the cluster that a request names."""
    if Destination.objects.filter(listed_at=None, code="").exists():
        await_listings(only_new=True)


def await_listings(*, only_new: bool = False) -> tuple[Problem, ...]:
    """Wait for a new listing of each destination; return a warning about the others.

    Call it outside a transaction: on SQLite, one would block the worker's write.
    """
    now = timezone.now()
    if connection.in_atomic_block or not has_external_broker():
        return ()
    is_fresh = Q(listed_at__range=(now - _FRESH, now))
    stale = Destination.objects.exclude(is_fresh)
    if only_new:
        stale = Destination.objects.filter(listed_at=None, code="")
    ids = list(stale.values_list("pk", flat=True))
    timed_out = (now - _SILENCE_REMEMBERED, now - timedelta(seconds=TIMEOUT_SECONDS))
    stale.exclude(listing_wanted_at__range=timed_out).update(listing_wanted_at=now)
    unlisted = Destination.objects.filter(pk__in=ids).exclude(listing_wanted_at=None)
    # One that fails after the request will not answer soon.
    has_failed = ~Q(code="") & Q(looked_at__gte=now)
    pending = unlisted.filter(listing_wanted_at__gte=now).exclude(has_failed)
    for _ in range(int(TIMEOUT_SECONDS / _REPEAT_SECONDS)):
        for pk in pending.values_list("pk", flat=True):  # it may have been busy
            enqueue_destination_sync(pk)
        if wait_until(lambda: not pending.exists(), _REPEAT_SECONDS):
            break
    if not (names := ", ".join(unlisted.values_list("name", flat=True))):
        return ()
    text = say(
        "These destinations could not be listed, and may have newer data: {names}.",
        names=names,
    )
    return (warning_problem("accept", "destination_not_listed", text),)
