"""Count a prefix's keys at earlier revisions, and find its deletes by those counts.

A watch of the history would be exact. But for every 1,000 revisions that it delivers,
etcd reads all later ones again, which delays other clients. And with a filter, it does
not tell when it has caught up.
"""

import math
import time
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice

from clusters.core.errors import BackendError
from clusters.core.keyspace import errors
from clusters.core.keyspace.delete_loops import MAX_GAP, MIN_LOOP_KEYS
from clusters.core.keyspace.encoding import (
    NUL,
    key_from_text,
    key_to_text,
    prefix_range,
)
from clusters.core.keyspace.limits import MAX_WATCH_EVENTS
from clusters.core.keyspace.results import PastDelete, PastDeletes
from clusters.core.keyspace.undo import take_sample
from clusters.etcd.keyspace.past_values import iter_removed
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.watch import watch_keys

# Shorter than BRIEF_WAIT_SECONDS.
_SEARCH_SECONDS = 2.0
_MAX_MERGED_KEYS = 20_000
# The distance from the start grows by this factor with each step, if time allows.
_FINE_GROWTH = 1.1
# A drop's keys come from two lists or, if it is recent, from a watch.
_MAX_LISTED_KEYS, _MAX_WATCHED_REVISIONS = 5_000, 10_000
_MIN_LISTED_PAGES = 10
_LEASE_SAMPLES = 8
# So many revisions are counted one by one, if that takes only this share of the time.
_NEAR_REVISIONS, _NEAR_SHARE = 200, 0.2
# An earlier part of a loop has at least this share of its rate of deletes.
_MIN_RATE = 0.75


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


def find_oldest(session: KeySession, prefix: bytes) -> int:
    """Return the first revision that etcd has not compacted."""

    def is_kept(revision: int) -> bool:
        """Read one key, since a count takes time for each."""
        try:
            session.range(prefix or NUL, revision=revision, count_only=True)
        except BackendError as error:
            if error.code != errors.REVISION_COMPACTED:
                raise
            return False
        return True

    return bisect_left(range(session.revision), 1, lo=1, key=is_kept)


def find_absent(
    session: KeySession, prefix: bytes, names: Sequence[str]
) -> tuple[str, ...]:
    """Return those of the keys under the prefix that do not exist."""
    keys, present, done = sorted(set(map(key_from_text, names))), set(), 0
    is_dense = (_count(session, prefix, 0) or 0) <= _MAX_MERGED_KEYS
    while done < len(keys):
        # A range costs etcd time for each of its keys, so a large one is not listed.
        last = len(keys) - 1 if is_dense else done
        page = session.range(keys[done], keys[last] + NUL, keys_only=True)
        present |= {kv.key for kv in page.kvs}
        done = last + 1
    return tuple(key_to_text(key) for key in keys if key not in present)


def find_deletes(  # noqa: PLR0913 (independent bounds, all optional)
    session: KeySession,
    prefix: bytes,
    limit: int,
    *,
    after: int = 0,
    until: int = 0,
    known: Sequence[int] = (),
    pauses: Sequence[int] | None = (),
) -> PastDeletes:
    """Return the last deletes in the revisions from `after` to `until`, newest first.

    The steps back grow, so they can miss keys that existed for less than a tenth of the
    revisions since, and deletes that as many new keys followed within that span. They
    pass none of the `known` revisions of deletes. A loop does not go on after one of
    the revisions in `pauses`; with None, each revision is a delete of its own.
    """
    search, deletes = _Search(session, prefix, pauses), []
    is_complete, has_more = False, True
    with suppress(_OutOfTimeError):
        for delete in islice(
            search.walk(after, until or session.revision, known), limit
        ):
            is_complete = is_complete or not search.is_partial
            deletes.append(delete)
        is_complete = is_complete or not (search.has_hurried or search.is_partial)
        has_more = len(deletes) == limit or search.has_hurried or search.is_partial
    return PastDeletes(
        deletes=tuple(deletes),
        lease_ends=tuple(search.lease_ends),
        is_complete=is_complete,
        has_more=has_more,
    )


def _count(session: KeySession, prefix: bytes, revision: int) -> int | None:
    """Return None before the start of the history."""
    try:
        found = session.range(*prefix_range(prefix), revision=revision, count_only=True)
    except BackendError as error:
        if error.code != errors.REVISION_COMPACTED:
            raise
        return None
    return int(found.count)


class _OutOfTimeError(Exception):
    """The search has taken _SEARCH_SECONDS."""


class _Search:
    """A walk back through the revisions, to where the count was higher.

    If it `has_hurried`, its steps were coarse. If it `is_partial`, the oldest delete
    that it found may have begun earlier.
    """

    def __init__(
        self, session: KeySession, prefix: bytes, pauses: Sequence[int] | None
    ) -> None:
        self._session, self._prefix, self._pauses = session, prefix, pauses
        self._deadline = time.monotonic() + _SEARCH_SECONDS
        self._counts: dict[int, int] = {}
        self._oldest, self._counting_seconds = 1, 0.0
        self.lease_ends: list[PastDelete] = []
        self.has_hurried = self.is_partial = False

    def walk(
        self, after: int, until: int, known: Sequence[int]
    ) -> Iterator[PastDelete]:
        newest = self._session.revision
        self._oldest = find_oldest(self._session, self._prefix)
        stops = {one - step for one in known for step in (0, 1)}
        start = settled = newer = min(until, newest)
        while newer > (end := max(after, self._oldest)):
            step = self._choose_step(start - newer, start - end)
            older = max(newer - step, end, *(one for one in stops if one < newer))
            is_quiet = self._deleted(newer, settled) == 0
            if last := self._find_drop(older, newer, is_quiet=is_quiet):
                older = last - 1
                gone = self._list_deleted(older, last)
                if self._is_lease_end(last, gone):
                    self.lease_ends.append(self._describe(older, last, gone))
                else:
                    start = older = self._find_start(last)
                    is_loop = older < last - 1
                    gone = self._list_deleted(older, last) if is_loop else gone
                    yield self._describe(older, last, gone)
                settled = older
            newer = older

    def _describe(self, before: int, last: int, gone: Sequence[bytes]) -> PastDelete:
        """Count by the names too, since new keys hide as many deleted ones."""
        keys = max(self._deleted(before, last), len(gone))
        sample = tuple(map(key_to_text, take_sample(gone)))
        return PastDelete(before=before, last=last, keys=keys, sample=sample)

    def _require_time(self) -> None:
        if time.monotonic() > self._deadline:
            raise _OutOfTimeError

    def _read(self, revision: int) -> int:
        """Return the count; 0 if a compaction has passed the revision meanwhile."""
        if revision not in self._counts:
            self._require_time()
            began = time.monotonic()
            self._counts[revision] = _count(self._session, self._prefix, revision) or 0
            self._counting_seconds += time.monotonic() - began
        return self._counts[revision]

    def _deleted(self, older: int, newer: int) -> int:
        return self._read(older) - self._read(newer)

    def _choose_step(self, distance: int, span: int) -> int:
        """Leave half of the time to examine a drop, but at most double the distance."""
        each = self._counting_seconds / max(len(self._counts), 1)
        is_quick = each * _NEAR_REVISIONS <= _SEARCH_SECONDS * _NEAR_SHARE
        if is_quick and len(self._counts) < _NEAR_REVISIONS:
            return 1
        steps = (self._deadline - _SEARCH_SECONDS / 2 - time.monotonic()) / max(
            each, 1e-6
        )
        growth = min((span / max(distance, 1)) ** (1 / max(steps, 1)), 2)
        fine = max(int(distance * (_FINE_GROWTH - 1)), 1)
        step = math.ceil(distance * (growth - 1)) if growth > _FINE_GROWTH else fine
        self.has_hurried |= step > fine
        return max(step, fine)

    def _find_drop(self, older: int, newer: int, *, is_quiet: bool) -> int:
        """Return a revision at which the count fell, or 0.

        New keys can outnumber a delete that follows them. So if the prefix `is_quiet`
        after `newer`, its last change is examined even though the count rose.
        """
        has_fallen = self._deleted(older, newer) > 0
        if not (has_fallen or (is_quiet and self._deleted(older, newer))):
            return 0
        while newer - older > 1:
            deleted = self._deleted(middle := (older + newer) // 2, newer)
            is_later = deleted > 0 if has_fallen else deleted != 0
            older, newer = (middle, newer) if is_later else (older, middle)
        return newer if self._deleted(older, newer) > 0 else 0

    def _is_lease_end(self, revision: int, keys: Sequence[bytes]) -> bool:
        """Return whether a sample of the deleted keys shared a lease that ended."""
        leases = set()
        for key in keys[:: len(keys) // _LEASE_SAMPLES + 1]:
            self._require_time()
            found = self._session.range(key, revision=revision - 1)
            leases |= {kv.lease for kv in found.kvs} or {0}
            if 0 in leases:
                return False
        return len(leases) == 1 and self._session.lease(*leases).grantedTTL <= 0

    def _list_deleted(self, before: int, last: int) -> list[bytes]:
        """Return the keys, or only some if all would cost etcd too much."""
        session, prefix = self._session, self._prefix
        is_near = session.revision - last <= _MAX_WATCHED_REVISIONS
        is_few = last == before + 1 and self._deleted(before, last) <= MAX_WATCH_EVENTS
        if self._read(before) > _MAX_LISTED_KEYS and is_near and is_few:
            events = watch_keys(session, prefix, before, with_values=False).events
            own = (one for one in events if one.revision == last)
            return [key_from_text(one.key) for one in own if one.type == "delete"]
        pages = iter_removed(session, prefix, before, last)
        gone = list(chain.from_iterable(islice(pages, _MIN_LISTED_PAGES)))
        # An interrupted undo leaves the last keys missing, so a sample needs those too.
        while time.monotonic() < self._deadline and len(gone) < self._deleted(
            before, last
        ):
            if (page := next(pages, None)) is None:
                break
            gone += page
        return gone

    def _find_start(self, last: int) -> int:
        """Return the revision before it, or before a loop that deleted key by key."""
        start = last - 1
        if self._pauses is None:
            return start
        floor = max((self._oldest, *(one for one in self._pauses if one < last)))
        step = int(self._deleted(start, last) == 1)
        try:
            while step:
                older = self._extend(start, last, step, floor)
                start, step = (older, step * 2) if older else (start, step // 2)
        except _OutOfTimeError:
            self.is_partial = True
        return start if self._deleted(start, last) >= MIN_LOOP_KEYS else last - 1

    def _extend(self, start: int, last: int, step: int, floor: int) -> int:
        """Return the revision before a single delete, about `step` before `start`.

        Return 0 if the loop does not reach back so far.
        """
        first, rate = start - step, self._deleted(start, last) / (last - start)
        if first < floor:
            return 0
        if (
            step > 1
            and not _MIN_RATE * rate * step <= self._deleted(first, start) <= step
        ):
            return 0
        end = max(first - MAX_GAP, floor)
        if self._deleted(first, first + 1) == self._deleted(end, first + 1) == 0:
            # With many keys, counting at each revision of the gap would take long.
            end = first if self._read(first) > _MAX_LISTED_KEYS else end
        for older in range(first, end - 1, -1):
            if deleted := self._deleted(older, older + 1):
                return older if deleted == 1 else 0
        return 0
