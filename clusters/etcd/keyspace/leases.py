"""List a cluster's leases."""

import heapq
import time
from bisect import bisect_left
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.keyspace.lease_query import ALL_LEASES, LeaseQuery
from clusters.core.keyspace.leases import lease_to_text
from clusters.core.keyspace.limits import (
    LEASE_PAGE_SIZE,
    LEASE_SCAN_SECONDS,
    MAX_KEYS_PER_LEASE,
    MAX_SCANNED_LEASES,
)
from clusters.core.keyspace.results import Lease, LeasePage
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.tree import PAGE_SECONDS

# Concurrent calls hide the round trip to a distant member.
_THREADS = 8


def list_leases(
    session: KeySession, cursor: str, query: LeaseQuery = ALL_LEASES
) -> LeasePage:
    """Return a page. etcd lists all IDs at once, and the rest lease by lease.

    The cursor is the first ID or, in another order, the first position.
    """
    listed = session.lease_ids()
    ids = query.select_ids(listed)
    if query.needs_details:
        return _scan(session, ids, cursor, query, total=len(listed))
    later = ids[bisect_left(ids, cursor, key=lease_to_text) :]
    leases, done = read_leases(session, later[:LEASE_PAGE_SIZE], b"", PAGE_SECONDS)
    return LeasePage(
        total=len(listed),
        matched=len(ids),
        leases=tuple(leases),
        cursor=lease_to_text(later[done]) if done < len(later) else "",
    )


def _scan(
    session: KeySession, ids: Sequence[int], cursor: str, query: LeaseQuery, total: int
) -> LeasePage:
    prefix, scanned = key_from_text(query.key_prefix), ids[:MAX_SCANNED_LEASES]
    leases, done = read_leases(session, scanned, prefix, LEASE_SCAN_SECONDS)
    matches = query.select(leases)
    cursors = [
        lease.id if query.sort == "id" else f"{position:016x}"
        for position, lease in enumerate(matches)
    ]
    start = bisect_left(cursors, cursor)
    end = start + LEASE_PAGE_SIZE
    return LeasePage(
        total=total,
        matched=len(matches),
        unread=len(ids) - done,
        leases=tuple(matches[start:end]),
        cursor=cursors[end] if end < len(cursors) else "",
    )


def read_leases(
    session: KeySession, ids: Sequence[int], prefix: bytes, seconds: float
) -> tuple[list[Lease], int]:
    """Return the leases that still exist, and how many IDs were read in time."""
    deadline, read = time.monotonic() + seconds, partial(_read_lease, session, prefix)
    found = list(map(read, ids[:1]))  # alone, since it may log in
    with ThreadPoolExecutor(_THREADS) as threads:
        while len(found) < len(ids) and time.monotonic() < deadline:
            found += threads.map(read, ids[len(found) : len(found) + _THREADS])
    return list(filter(None, found)), len(found)


def _read_lease(session: KeySession, prefix: bytes, lease_id: int) -> Lease | None:
    found = session.lease(lease_id, with_keys=True)
    if found.TTL < 0:  # it has expired since it was listed
        return None
    keys = (key for key in found.keys if key.startswith(prefix))
    return Lease(
        id=lease_to_text(lease_id),
        ttl=found.TTL,
        granted_ttl=found.grantedTTL,
        key_count=len(found.keys),
        keys=tuple(map(key_to_text, heapq.nsmallest(MAX_KEYS_PER_LEASE, keys))),
    )
