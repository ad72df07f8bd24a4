"""Read the range of revisions that a member keeps, with reads only.

Status does not report the compact revision, HashKV reads the whole database, and some
client ports serve no metrics. A read below the compact revision fails, so a binary
search finds it.
"""

import time
from bisect import bisect_left
from typing import Any, NamedTuple

from clusters.core.etcd.access import MemberAccess
from clusters.etcd.connection import client_arguments
from clusters.etcd.deadline import seconds_left

# It need not exist.
_KEY = b"health"


class RevisionRange(NamedTuple):
    """The oldest revision that can be read, and the current one."""

    oldest: int
    current: int


def read_revision_range(
    access: MemberAccess, expected_oldest: int, seconds: float
) -> RevisionRange | None:
    """Return the range, or None on any failure. The right guess saves the search."""
    from clusters.etcd.auth import open_member
    from clusters.etcd.compat import grpc

    address, login, trust = client_arguments(access)
    host, _, port = address.rpartition(":")
    deadline = time.monotonic() + seconds
    client = open_member(host, int(port), seconds, login, trust)
    try:
        current = _read(client, 0, deadline)
        return RevisionRange(
            _find_oldest(client, min(expected_oldest, current), current, deadline),
            current,
        )
    except grpc.RpcError:
        return None
    finally:
        client.close()


def _find_oldest(client: Any, expected: int, current: int, deadline: float) -> int:
    from clusters.etcd.compat import grpc

    def is_kept(revision: int) -> bool:
        try:
            _read(client, revision, deadline)
        except grpc.RpcError as error:
            if "has been compacted" not in str(error.details()):
                raise
            return False
        return True

    if is_kept(expected) and (expected == 1 or not is_kept(expected - 1)):
        return expected
    return bisect_left(range(current), True, lo=1, key=is_kept)  # noqa: FBT003


def _read(client: Any, revision: int, deadline: float) -> int:
    """Read at a revision, 0 for the newest, and return the current revision.

    The read is linearizable, because grpc-proxy answers others from its cache.
    """
    from clusters.etcd.compat import etcdrpc

    request = etcdrpc.RangeRequest(key=_KEY, count_only=True, revision=revision)
    response = client.kvstub.Range(request, timeout=seconds_left(deadline))
    return int(response.header.revision)
