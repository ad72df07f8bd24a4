"""List a cluster's leases."""

import heapq
import time

from clusters.core.keyspace.encoding import key_to_text
from clusters.core.keyspace.leases import lease_to_text
from clusters.core.keyspace.limits import LEASE_PAGE_SIZE, MAX_KEYS_PER_LEASE
from clusters.core.keyspace.results import Lease, LeasePage
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.keyspace.tree import PAGE_SECONDS


def list_leases(session: KeySession, cursor: str) -> LeasePage:
    """Return the leases from the ID `cursor` on. etcd lists all IDs at once."""
    ids = session.lease_ids()
    later = (each for each in ids if lease_to_text(each) >= cursor)
    page = heapq.nsmallest(LEASE_PAGE_SIZE + 1, later, key=lease_to_text)
    deadline = time.monotonic() + PAGE_SECONDS
    leases, following = [], ""
    for index, lease_id in enumerate(page):
        if index == LEASE_PAGE_SIZE or time.monotonic() > deadline:
            following = lease_to_text(lease_id)
            break
        if lease := _read_lease(session, lease_id):
            leases.append(lease)
    return LeasePage(total=len(ids), leases=tuple(leases), cursor=following)


def _read_lease(session: KeySession, lease_id: int) -> Lease | None:
    found = session.lease(lease_id, with_keys=True)
    if found.TTL < 0:  # it has expired since it was listed
        return None
    return Lease(
        id=lease_to_text(lease_id),
        ttl=found.TTL,
        granted_ttl=found.grantedTTL,
        key_count=len(found.keys),
        keys=tuple(map(key_to_text, heapq.nsmallest(MAX_KEYS_PER_LEASE, found.keys))),
    )
