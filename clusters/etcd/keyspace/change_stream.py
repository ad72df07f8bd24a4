"""A watch for the change log or a sample of writes, and the recorder's other reads.

It never asks for fragments: see `watch.py`.
"""

import threading
import time
import zlib
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL, prefix_range
from clusters.core.text import say
from clusters.etcd.compat import etcdrpc, grpc
from clusters.etcd.keyspace.session import KeySession

_CALL_SECONDS = 3.0
# The stream ends if its consumer falls this far behind.
_MAX_WAITING_BYTES = 128 << 20


class ChangeStream:
    """Receives messages in a thread, which notes their time by the monotonic clock.

    `error` is set once no further message will arrive. Close it after use. A gRPC proxy
    needs `is_duplex`, since it ends a watch whose requests have ended.
    """

    def __init__(
        self,
        session: KeySession,
        revision: int,
        *,
        is_duplex: bool,
        prefix: bytes = b"",
    ) -> None:
        self.error: BackendError | None = None
        self._session = session
        self._messages: deque[tuple[float, bytes]] = deque()
        self._taken_bytes = 0
        self._other_entries: int | None = None  # None makes `read_users` ask etcd
        self._is_closed = threading.Event()
        key, end = prefix_range(prefix)
        create = {"key": key, "range_end": end, "start_revision": revision}
        request = etcdrpc.WatchRequest(create_request=create)
        requests = self._hold_open(request) if is_duplex else request
        self._call = session.watch(requests, None, is_parsed=False)
        threading.Thread(target=self._receive, name="watch", daemon=True).start()

    def take(self) -> Iterator[tuple[float, bytes, Any]]:
        """Yield the time, the bytes and the content of each WatchResponse so far."""
        for _ in range(len(self._messages)):
            arrived, message = self._messages.popleft()
            self._taken_bytes += len(message)
            response = etcdrpc.WatchResponse.FromString(message)
            if response.canceled and not response.compact_revision:
                raise self._session.translate(response.cancel_reason)
            yield arrived, message, response

    def read_revision(self) -> int:
        """Return the cluster's revision. Unlike an open watch, this checks the user."""
        request = etcdrpc.RangeRequest(key=NUL, count_only=True)
        return int(self._call_member("KV", "Range", request).header.revision)

    def read_lease(self, lease_id: int) -> bytes:
        """Return the LeaseTimeToLiveResponse, or nothing if the lease has ended.

        Only the leader knows the answer, so an election raises BackendError.
        """
        request = etcdrpc.LeaseTimeToLiveRequest(ID=lease_id)
        found = self._call_member("Lease", "LeaseTimeToLive", request)
        return bytes(found.SerializeToString()) if found.grantedTTL > 0 else b""

    def read_users(self) -> int | None:
        """Return a checksum of the users' state; None if it is unchanged or unknown.

        Each request is a Raft entry. So that an idle cluster stays idle, etcd is asked
        again only after an entry that made no revision, or one during the last read.
        """
        with suppress(BackendError):  # snapshots report a user who is not root
            before = self._read_status()
            if _count_other_entries(before) != self._other_entries:
                answers = list(self._describe_users(before.version))
                after = self._read_status()
                has_only_own_entries = (
                    after.raftIndex - before.raftIndex <= len(answers)
                    # Behind a proxy, another member may have answered.
                    and after.raftAppliedIndex >= before.raftIndex
                )
                self._other_entries = (
                    _count_other_entries(after) if has_only_own_entries else None
                )
                return zlib.crc32(b"".join(answers))
        return None

    def close(self) -> None:
        self._is_closed.set()
        self._call.cancel()

    def _read_status(self) -> Any:
        return self._call_member("Maintenance", "Status", etcdrpc.StatusRequest())

    def _describe_users(self, version: str) -> Iterator[bytes]:
        """etcd 3.4 has no AuthStatus, so only the names are compared."""
        is_old = version.startswith("3.4.")
        for method in ("UserList", "RoleList") if is_old else ("AuthStatus",):
            request = getattr(etcdrpc, f"Auth{method.removeprefix('Auth')}Request")()
            answer = self._call_member("Auth", method, request)
            answer.ClearField("header")
            yield b"-" + answer.SerializeToString()

    def _call_member(self, service: str, method: str, request: Any) -> Any:
        return self._session.call(service, method, request, _CALL_SECONDS)

    def _hold_open(self, request: Any) -> Iterator[Any]:
        yield request
        self._is_closed.wait()

    def _receive(self) -> None:
        received, add, clock = 0, self._messages.append, time.monotonic
        failure: BackendError = errors.unavailable_error(say("the watch has ended"))
        try:
            for message in self._call:
                add((clock(), message))
                received += len(message)
                if received - self._taken_bytes > _MAX_WAITING_BYTES:
                    break
        except grpc.RpcError as error:
            details = str(error.details() or "")
            failure = self._session.translate(details, error.code().name)
        finally:
            self.error = failure


def _count_other_entries(status: Any) -> int:
    """Count the Raft entries that made no revision."""
    return int(status.raftIndex - status.header.revision)
