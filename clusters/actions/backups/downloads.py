"""Wait for the files that a request needs, while a worker fetches them."""

from collections.abc import Callable

from django.db import connection

from clusters.actions.enqueue import enqueue_destination_sync, has_external_broker
from clusters.actions.waiting import count_waiting_read, wait_until
from clusters.core.backups.change_log import LOG_DOWNLOADING
from clusters.core.backups.key_comparison import SNAPSHOT_DOWNLOADING
from clusters.core.errors import ConflictError
from clusters.models import ChangeSegment, Snapshot, SnapshotCopy
from clusters.models.change_log import SegmentCopy

# Together 30 s, within which proxies expect an answer
_ROUNDS, _ROUND_SECONDS = 15, 2


def after_downloads[Result](read: Callable[[], Result]) -> Result:
    """Repeat `read` until the files that it has asked for are here.

    Its refusal stands if that takes long, or if only failing destinations have them. In
    a transaction it does not wait: the worker would not see the request.
    """
    for _ in range(_ROUNDS):
        try:
            return read()
        except ConflictError as error:
            can_wait = has_external_broker() and not connection.in_atomic_block
            if not (can_wait and error.code in {LOG_DOWNLOADING, SNAPSHOT_DOWNLOADING}):
                raise
        if not (senders := _find_senders()):
            break
        for pk in senders:  # it may have been busy
            enqueue_destination_sync(pk)
        with count_waiting_read():
            wait_until(lambda: not _find_senders(), _ROUND_SECONDS)
    return read()


def _find_senders() -> set[int]:
    """Return the working destinations that have a requested file."""
    copies = (
        SnapshotCopy.objects.reachable().filter(
            snapshot__in=Snapshot.objects.to_download()
        ),
        SegmentCopy.objects.reachable().filter(
            changesegment__in=ChangeSegment.objects.to_download()
        ),
    )
    return {
        pk for rows in copies for pk in rows.values_list("place", flat=True).distinct()
    }
