"""Count a prefix's keys at earlier revisions, and find its deletes by those counts.

A watch of the history would be exact, but would delay other clients.
"""

import time
from bisect import bisect_left
from collections.abc import Iterator
from functools import cache
from itertools import islice

from clusters.core.errors import BackendError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import prefix_range
from clusters.core.keyspace.results import PastDelete, PastDeletes
from clusters.etcd.keyspace.session import KeySession

# Shorter than BRIEF_WAIT_SECONDS.
_SEARCH_SECONDS = 2.0
_MAX_MERGED_KEYS = 20_000


def count_past_keys(
    session: KeySession, prefix: bytes, revision: int, *, with_current: bool
) -> int | None:
    """Count the keys at a revision, or those that existed then or exist now.

    The latter is None if there are too many to compare.
    """
    then = _count(session, prefix, revision)
    if not with_current or not (now := _count(session, prefix, session.revision)):
        return then
    if then is None or then + now > _MAX_MERGED_KEYS:
        return None
    pages = (
        session.range(*prefix_range(prefix), revision=one, keys_only=True)
        for one in (revision, session.revision)
    )
    return len({kv.key for page in pages for kv in page.kvs})


def find_deletes(session: KeySession, prefix: bytes, limit: int) -> PastDeletes:
    """Return the last deletes, newest first.

    The steps back grow, so they can miss keys that existed for less than a tenth of the
    revisions since, and deletes that as many new keys followed within that span.
    """
    return PastDeletes(deletes=tuple(islice(_Search(session, prefix), limit)))


def _count(session: KeySession, prefix: bytes, revision: int) -> int | None:
    """Return None before the start of the history."""
    try:
        found = session.range(*prefix_range(prefix), revision=revision, count_only=True)
    except BackendError as error:
        if error.code != errors.REVISION_COMPACTED:
            raise
        return None
    return int(found.count)


class _Search:
    """A walk back through the revisions, to where the count was higher."""

    def __init__(self, session: KeySession, prefix: bytes) -> None:
        self._deadline = time.monotonic() + _SEARCH_SECONDS
        self._read = cache(lambda revision: _count(session, prefix, revision))
        self._newest = session.revision
        self._oldest = bisect_left(
            range(self._newest), 1, lo=1, key=lambda one: self._read(one) is not None
        )

    def __iter__(self) -> Iterator[PastDelete]:
        start = newer = self._newest
        while newer > self._oldest and time.monotonic() < self._deadline:
            older = max(newer - max((start - newer) // 10, 1), self._oldest)
            if self._deleted(older, newer) > 0:
                last = self._find_drop(older, newer)
                start = older = self._find_start(last)
                yield PastDelete(before=start, keys=self._deleted(start, last))
            newer = older

    def _deleted(self, older: int, newer: int) -> int:
        """Return by how much the count fell. A compaction may pass `older` any time."""
        return (self._read(older) or 0) - (self._read(newer) or 0)

    def _find_drop(self, older: int, newer: int) -> int:
        while newer - older > 1:
            middle = (older + newer) // 2
            is_later = self._deleted(middle, newer) > 0
            older, newer = (middle, newer) if is_later else (older, middle)
        return newer

    def _find_start(self, last: int) -> int:
        """Return the revision before it, or before a loop that deleted key by key."""
        start, step = last - 1, int(self._deleted(last - 1, last) == 1)
        while step:
            older = start - step
            if older >= self._oldest and self._deleted(older, start) == step:
                start, step = older, step * 2
            else:
                step //= 2
        return start
