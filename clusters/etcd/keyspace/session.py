"""A connection to one member of a cluster that has a quorum, for calls on keys.

This module loads gRPC, so import it where a call is made.
"""

import time
from collections.abc import Callable, Iterable
from contextlib import closing
from typing import IO, Any

from clusters.core.closing import Closing
from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.access import MemberAccess
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL
from clusters.core.text import quote, say
from clusters.etcd.auth_errors import translate_auth_error
from clusters.etcd.compat import etcdrpc, grpc
from clusters.etcd.external.channel import EndpointClient
from clusters.etcd.external.identity import OtherClusterError, is_user_denied
from clusters.etcd.external.verification import open_verified
from clusters.etcd.snapshots import stream_database

CALL_SECONDS = 10.0
# No further member is tried after this time.
_CONNECT_SECONDS = 10.0
# Without a leader, a member then fails a call at once instead of letting it time out.
_REQUIRE_LEADER = (("hasleader", "true"),)
_NO_LEADER = "no leader"
# These leave the outcome of a write open. A member that notices the deadline before the
# client does may reset the stream, which is INTERNAL, or report its context's error.
_NO_RESULT_CODES = frozenset(
    {"UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED", "INTERNAL"}
)
_NO_RESULT_MESSAGES = ("timed out", "context deadline exceeded", "context canceled")
_ERRORS: dict[str, Callable[[], BackendError]] = {
    _NO_LEADER: errors.no_quorum_error,
    "has been compacted": errors.compacted_error,
    "future revision": errors.future_revision_error,
    "database space exceeded": errors.quota_error,
    "request is too large": errors.request_too_large_error,
    # The first is the server's message, the second the client's.
    "grpc: received message larger than max": errors.request_too_large_error,
    "Received message larger than max": errors.response_too_large_error,
}


class KeySession(Closing):
    """Calls to one member, which raise BackendError. Close it after use.

    `revision` is the cluster's revision when the session was opened.
    """

    def __init__(self, client: EndpointClient, access: MemberAccess) -> None:
        self._client = client
        self._login = access.credentials.login
        self._stubs: dict[str, Any] = {}
        self.revision = 0

    @property
    def user(self) -> str:
        """Return the etcd user for which the panel has a password, if any."""
        return self._login.user if self._login else ""

    @property
    def uses_jwt(self) -> bool:
        """Return whether a login has yielded a JWT. A simple token has one dot."""
        interceptor = self._client.auth_interceptor
        metadata = interceptor.metadata if interceptor else ()
        return any(token.count(".") > 1 for _, token in metadata)

    @property
    def lists_leases(self) -> bool:
        """Return whether a `keys_only` range is known to include the keys' leases."""
        return self._client.version.startswith(("3.4.", "3.5.", "3.6."))

    def range(self, key: bytes, range_end: bytes = b"", **options: Any) -> Any:
        """Make a linearizable read; `options` are fields of etcd's RangeRequest."""
        request = etcdrpc.RangeRequest(key=key, range_end=range_end, **options)
        return self._call(self._client.kvstub.Range, request)

    def count_member_keys(self) -> int:
        """Count the keys that this member has applied, which needs no quorum."""
        wanted = {"key": NUL, "range_end": NUL, "count_only": True}
        request = etcdrpc.RangeRequest(**wanted, serializable=True)
        return int(self._call(self._client.kvstub.Range, request, metadata=()).count)

    def txn(self, request: Any) -> Any:
        """Send a TxnRequest once; `write_unconfirmed` if its outcome is unknown."""
        try:
            return self._call(self._client.kvstub.Txn, request)
        except Unavailable as error:
            if error.code == errors.NO_QUORUM:  # rejected before it was proposed
                raise
            raise errors.unconfirmed_error() from error
        except BackendError as error:
            if error.code == errors.PERMISSION_DENIED and self._may_compare(request):
                raise errors.WriteDeniedError from error
            raise

    def _may_compare(self, request: Any) -> bool:
        """Return whether the user may read the keys that a change is conditional on."""
        if not request.compare:
            return False
        try:
            reading = etcdrpc.TxnRequest(compare=request.compare)
            self._call(self._client.kvstub.Txn, reading)
        except BackendError:
            return False
        return True

    def grant_lease(self, ttl: int) -> int:
        request = etcdrpc.LeaseGrantRequest(TTL=ttl)
        return int(self._call(self._client.leasestub.LeaseGrant, request).ID)

    def revoke_lease(self, lease_id: int) -> None:
        request = etcdrpc.LeaseRevokeRequest(ID=lease_id)
        self._call(self._client.leasestub.LeaseRevoke, request)

    def lease_ids(self) -> list[int]:
        call = self._client.leasestub.LeaseLeases
        return [x.ID for x in self._call(call, etcdrpc.LeaseLeasesRequest()).leases]

    def count_leases(self, seconds: float = 0) -> int:
        """Return the number. etcd sends all IDs, but none becomes a Python object."""
        call = self._client.leasestub.LeaseLeases
        return len(self._call(call, etcdrpc.LeaseLeasesRequest(), seconds).leases)

    def lease(self, lease_id: int, *, with_keys: bool = False) -> Any:
        """Return etcd's response, whose `TTL` is -1 if the lease does not exist."""
        request = etcdrpc.LeaseTimeToLiveRequest(ID=lease_id, keys=with_keys)
        return self._call(self._client.leasestub.LeaseTimeToLive, request)

    def call(self, service: str, method: str, request: Any, seconds: float) -> Any:
        """Make another call, such as `Status` of the service `Maintenance`."""
        if service not in self._stubs:
            stub = getattr(etcdrpc, f"{service}Stub")
            self._stubs[service] = stub(self._client.auth_channel)
        return self._call(getattr(self._stubs[service], method), request, seconds)

    def save_database(self, file: IO[bytes], stop: Callable[[], bool]) -> None:
        """Write the member's snapshot to a file, unless `stop()` becomes true."""
        try:
            with closing(stream_database(self._client, stop)) as chunks:
                file.writelines(chunks)
        except grpc.RpcError as error:
            message = str(error.details() or "")
            raise self.translate(message, error.code().name) from error
        file.flush()

    def watch(
        self, requests: Any, seconds: float | None, *, is_parsed: bool = True
    ) -> Any:
        """Open a watch stream, whose errors the caller passes to `translate`.

        With one request instead of an iterator, gRPC reads without a helper thread.
        """
        interceptor = self._client.auth_interceptor
        metadata = (*_REQUIRE_LEADER, *(interceptor.metadata if interceptor else ()))
        channel, is_one = (
            self._client.channel,
            isinstance(requests, etcdrpc.WatchRequest),
        )
        watch = (channel.unary_stream if is_one else channel.stream_stream)(
            "/etcdserverpb.Watch/Watch",
            etcdrpc.WatchRequest.SerializeToString,
            etcdrpc.WatchResponse.FromString if is_parsed else None,
        )
        return watch(requests, timeout=seconds, metadata=metadata)

    def translate(self, message: str, status: str = "") -> BackendError:
        """Return the error for etcd's message and the name of its gRPC status."""
        for known, build in _ERRORS.items():
            if known in message:
                return build()
        if is_user_denied(message):
            return errors.permission_error()
        if auth_error := translate_auth_error(message, self._login):
            return auth_error
        if status in _NO_RESULT_CODES or any(m in message for m in _NO_RESULT_MESSAGES):
            return errors.unavailable_error(quote(message or status))
        return errors.refused_error(message or status)

    def close(self) -> None:
        self._client.close()

    def _call(
        self,
        method: Any,
        request: Any,
        seconds: float = 0,
        metadata: tuple[tuple[str, str], ...] = _REQUIRE_LEADER,
    ) -> Any:
        try:
            return method(request, timeout=seconds or CALL_SECONDS, metadata=metadata)
        except grpc.RpcError as error:
            message = str(error.details() or "")
            raise self.translate(message, error.code().name) from error
        except OtherClusterError as error:
            raise errors.unavailable_error(say("another cluster answers")) from error


def open_session(
    members: Iterable[Callable[[], MemberAccess]],
    cluster_id: int,
    key: bytes | None = NUL,
) -> KeySession:
    """Connect to the first member that belongs to the cluster and can read `key`.

    A `cluster_id` of 0 accepts any cluster. Pass a key that the calls will use, since
    the panel's etcd user may have access to some keys only. With None, no key is read,
    and the session has no `revision`.
    """
    deadline = time.monotonic() + _CONNECT_SECONDS
    failures: list[BackendError] = []
    for get_access in members:
        try:
            return _open(get_access(), cluster_id, key)
        except BackendError as error:
            failures.append(error)
        if time.monotonic() > deadline:
            break
    # What a member answered says more than that another did not answer.
    for failure in failures:
        if failure.code == errors.NO_QUORUM or not isinstance(failure, Unavailable):
            raise failure
    if failures and failures[0].code == errors.CLUSTER_UNAVAILABLE:
        raise failures[0]
    reason = failures[0].text if failures else say("it has no voting member")
    raise errors.unavailable_error(reason)


def _open(access: MemberAccess, cluster_id: int, key: bytes | None) -> KeySession:
    client = open_verified(access, cluster_id, 0)
    assert client is not None  # noqa: S101 (a member ID of 0 accepts any member)
    session = KeySession(client, access)
    try:
        if key is not None:
            session.revision = session.range(
                key or NUL, count_only=True
            ).header.revision
    except BaseException:
        session.close()
        raise
    return session
