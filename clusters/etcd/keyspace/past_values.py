"""Read keys with their values from etcd's history: at a revision, or before deletes.

Each function yields lists of `mvccpb.KeyValue`, which may be empty, after little work.
"""

from bisect import bisect_right
from collections.abc import Generator, Iterator, Sequence
from itertools import batched, chain, groupby
from typing import Any

from clusters.core.keyspace.cursor import ScanPosition
from clusters.core.keyspace.encoding import NUL, prefix_range
from clusters.core.keyspace.revisions import Revisions
from clusters.etcd.compat import etcdrpc, grpc
from clusters.etcd.keyspace.scan import Pager, Scan
from clusters.etcd.keyspace.session import KeySession

# Lists are cheaper for etcd than a watch of its history, until they have so many keys.
_MAX_LISTED_KEYS = 20_000
# As many keys take as long to list as one call.
_KEYS_PER_CALL = 50
_MAX_WATCHED_REVISIONS = 10_000
_WATCH_SECONDS = 5.0
_BATCH_KEYS = 1000

Batches = Iterator[Sequence[Any]]


def iter_keys_at(
    session: KeySession, prefix: bytes, revision: int, *, keys_only: bool = False
) -> Batches:
    start, end = prefix_range(prefix)
    found = session.range(start, end, revision=revision, count_only=True)
    at = ScanPosition(start, revision, found.header.cluster_id, total=found.count)
    return Scan(session, end, at).pages(keys_only=keys_only)


def iter_values(session: KeySession, keys: Sequence[bytes], revision: int) -> Batches:
    """Yield those of the sorted keys that existed at a revision."""
    pager, wanted, done = Pager(session, revision=revision), set(keys), 0
    while done < len(keys):
        page = pager.read(keys[done], keys[-1] + NUL)
        yield [kv for kv in page.kvs if kv.key in wanted]
        done = bisect_right(keys, page.kvs[-1].key) if page.more else len(keys)


def iter_deleted(session: KeySession, prefix: bytes, revisions: Revisions) -> Batches:
    """Yield the keys that these revisions deleted, the oldest delete first."""
    bounds, before = prefix_range(prefix), revisions.first - 1
    keys = session.range(*bounds, revision=before, count_only=True).count
    is_near = session.revision - before <= _MAX_WATCHED_REVISIONS
    is_long = (keys + _KEYS_PER_CALL) * revisions.count > _MAX_LISTED_KEYS
    if is_long and (is_near or revisions.count > 1):
        revisions = yield from _iter_watched(session, prefix, revisions)
    for revision in revisions:
        for gone in iter_removed(session, prefix, revision - 1, revision):
            yield from iter_values(session, gone, revision - 1) if gone else [()]


def iter_removed(
    session: KeySession, prefix: bytes, older: int, newer: int
) -> Iterator[list[bytes]]:
    """Yield the names that exist at the older revision but not the newer, in order."""
    pages = iter_keys_at(session, prefix, newer, keys_only=True)
    left = (kv.key for kv in chain.from_iterable(pages))
    following = next(left, None)
    for page in iter_keys_at(session, prefix, older, keys_only=True):
        gone = []
        for kv in page:
            while following is not None and following < kv.key:
                following = next(left, None)
            if following != kv.key:
                gone.append(kv.key)
        yield gone
    yield []


def _iter_watched(
    session: KeySession, prefix: bytes, revisions: Revisions
) -> Generator[Sequence[Any], None, Revisions]:
    """Yield what a watch reports, and return the revisions that it did not reach."""
    while revisions and (events := _watch(session, prefix, revisions)):
        for revision, group in groupby(events, lambda event: event[0]):
            keys = sorted(key for _, key in group) if revision in revisions else ()
            for some in batched(keys, _BATCH_KEYS, strict=False):
                yield from iter_values(session, some, revision - 1)
        revisions = revisions.after(events[-1][0])
        yield ()
    # A watch does not tell that it has caught up, so two lists confirm its silence.
    if revisions.count > 1 and not any(
        iter_removed(session, prefix, revisions.first - 1, revisions.last)
    ):
        return Revisions()
    return revisions


def _watch(
    session: KeySession, prefix: bytes, revisions: Revisions
) -> list[tuple[int, bytes]]:
    """Return the revision and key of the next deletes, in whole revisions."""
    key, end = prefix_range(prefix)
    create = etcdrpc.WatchCreateRequest(
        key=key, range_end=end, start_revision=revisions.first, filters=["NOPUT"]
    )
    call = session.watch(etcdrpc.WatchRequest(create_request=create), _WATCH_SECONDS)
    events: list[tuple[int, bytes]] = []
    try:
        for response in call:
            events += ((one.kv.mod_revision, one.kv.key) for one in response.events)
            if response.canceled or (events and events[-1][0] >= revisions.last):
                break
    except grpc.RpcError:  # lists take over, and report an error that lasts
        pass
    finally:
        call.cancel()
    return events
