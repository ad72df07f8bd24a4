"""Read a cluster's keys as they were at one revision, and write if they still are."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from enum import Enum, auto
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple

from clusters.core.errors import BackendError, ConflictError, PanelError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL
from clusters.core.text import Text, say
from clusters.etcd.keyspace.scan import Pager

if TYPE_CHECKING:
    from clusters.etcd.keyspace.session import KeySession

COMPARISON_OUTDATED = "comparison_outdated"
_MAX_KNOWN_LEASES = 10_000
_MOD, _EQUAL = 2, 0  # of etcd's Compare


class ConditionalPut(NamedTuple):
    """A put that requires the key's `mod_revision`, which is 0 for an absent key.

    With an `old_key`, as in a rename, that key must still exist. With `keeps_lease`,
    the key stays attached to the lease that it has, and `lease` is 0.
    """

    key: bytes
    value: bytes
    lease: int
    mod_revision: int
    old_key: bytes = b""
    keeps_lease: bool = False


class ConditionalDelete(NamedTuple):
    """A delete that requires the key's `mod_revision`, and a `copy` as described."""

    key: bytes
    mod_revision: int
    copy: bytes
    value: bytes
    lease: int


class PutResult(Enum):
    """The result of puts or deletes. Unless WRITTEN, they changed nothing."""

    WRITTEN = auto()
    CONFLICT = auto()
    TOO_LARGE = auto()
    NO_LEASE = auto()
    DENIED = auto()


class RevisionKeys:
    """A session's keys at `revision`, or at the current one if that is 0.

    `key` is any key that the session may read. A `cluster_id` must be the cluster's.
    Without `allows_leases`, every lease counts as expired. `written_revision` is that
    of the last transaction. Several threads may make calls at once.
    """

    def __init__(
        self, session: KeySession, key: bytes, revision: int, cluster_id: str = ""
    ) -> None:
        self._session = session
        self.allows_leases = True
        self.written_revision = 0
        self.deleted_at: list[int] = []  # the revisions of `delete_all`
        self.has_lease = lru_cache(_MAX_KNOWN_LEASES)(self._has_lease)
        self.revision = revision or session.revision
        self._pager = Pager(session, revision=self.revision)
        header = self._count(key or NUL, b"").header
        self.cluster_id = f"{header.cluster_id:x}"
        if cluster_id not in {"", self.cluster_id}:
            raise _outdated_error(say("The cluster was restored after the comparison."))

    def read(self, start: bytes, end: bytes) -> tuple[list[Any], bool]:
        """Return the first `mvccpb.KeyValue`s of a range, and whether more follow."""
        with self._translating_compaction():
            response = self._pager.read(start, end)
        return list(response.kvs), response.more

    def read_permitted(self, keys: Sequence[bytes]) -> tuple[list[Any], bool]:
        """Read the range of sorted `keys`, except forbidden ranges between them."""
        try:
            return self.read(keys[0], keys[-1] + NUL)
        except BackendError as error:
            if error.code != errors.PERMISSION_DENIED:
                raise
            if len(keys) == 1:
                raise errors.unreadable_key_error(keys[0]) from error
        half = len(keys) // 2
        found, _ = self.read_permitted(keys[:half])
        return (found, True) if found else self.read_permitted(keys[half:])

    def count(self, start: bytes, end: bytes) -> int:
        return int(self._count(start, end).count)

    def count_current(self, start: bytes, end: bytes) -> int:
        return int(self._session.range(start, end, count_only=True).count)

    def read_current_value(self, key: bytes) -> bytes | None:
        return next((each.value for each in self._session.range(key).kvs), None)

    def read_current(self, keys: Iterable[bytes]) -> dict[bytes, Any] | None:
        """Return the `mvccpb.KeyValue`s that exist now; None if one call cannot."""
        from clusters.etcd.compat import etcdrpc

        request = etcdrpc.TxnRequest()
        for key in keys:
            request.success.add().request_range.key = key
        try:
            responses = self._session.txn(request).responses
        except PanelError as error:
            if error.code == errors.RESPONSE_TOO_LARGE or _is_too_large(error):
                return None
            raise
        return {kv.key: kv for each in responses for kv in each.response_range.kvs}

    def put_all(self, puts: Sequence[ConditionalPut]) -> PutResult:
        """Write all keys or none. After Unavailable, either may have happened."""
        try:
            return self._commit(_build_transaction(puts))
        except errors.WriteDeniedError:
            return PutResult.DENIED

    def delete_all(self, deletes: Sequence[ConditionalDelete]) -> PutResult:
        """Delete all keys or none."""
        result = self._commit(_build_deletion(deletes))
        if result == PutResult.WRITTEN:
            self.deleted_at.append(self.written_revision)
        return result

    def change_all(
        self, puts: Sequence[ConditionalPut], deletes: Mapping[bytes, int]
    ) -> PutResult:
        """Make all changes or none; `deletes` has each key's `mod_revision`."""
        request = _build_transaction(puts)
        for key, mod_revision in deletes.items():
            _require_revision(request, key, mod_revision)
            request.success.add().request_delete_range.key = key
        return self._commit(request)

    def get_database_sizes(self) -> tuple[int, int]:
        """Return the bytes of the member's database, and those in use."""
        from clusters.etcd.compat import etcdrpc

        status = self._session.call("Maintenance", "Status", etcdrpc.StatusRequest(), 0)
        return status.dbSize, status.dbSizeInUse

    def _commit(self, transaction: Any) -> PutResult:
        try:
            response = self._session.txn(transaction)
        except PanelError as error:
            if "requested lease not found" in str(error):
                return PutResult.NO_LEASE
            if _is_too_large(error):
                return PutResult.TOO_LARGE
            raise
        self.written_revision = response.header.revision
        return PutResult.WRITTEN if response.succeeded else PutResult.CONFLICT

    def _has_lease(self, lease: int) -> bool:
        return self.allows_leases and self._session.lease(lease).TTL >= 0

    def _count(self, start: bytes, end: bytes) -> Any:
        with self._translating_compaction():
            return self._session.range(
                start, end, revision=self.revision, count_only=True
            )

    @contextmanager
    def _translating_compaction(self) -> Iterator[None]:
        try:
            yield
        except BackendError as error:
            if error.code != errors.REVISION_COMPACTED:
                raise
            text = say(
                "The revision of the comparison, {revision}, has been compacted.",
                revision=self.revision,
            )
            raise _outdated_error(text) from error


def _outdated_error(text: Text) -> ConflictError:
    return ConflictError(text, code=COMPARISON_OUTDATED, advice=say("Compare again."))


def _is_too_large(error: PanelError) -> bool:
    has_too_many_bytes = error.code == errors.request_too_large_error().code
    return has_too_many_bytes or "too many operations" in str(error)


def _require_revision(request: Any, key: bytes, mod_revision: int) -> None:
    compare = request.compare.add()  # keywords take twice as long
    compare.key, compare.mod_revision = key, mod_revision
    compare.target, compare.result = _MOD, _EQUAL


def _build_transaction(puts: Sequence[ConditionalPut]) -> Any:
    from clusters.etcd.compat import etcdrpc

    request = etcdrpc.TxnRequest()
    for key, value, lease, mod_revision, old_key, keeps_lease in puts:
        if old_key:
            request.compare.add(
                key=old_key, target="MOD", result="GREATER", mod_revision=0
            )
        _require_revision(request, key, mod_revision)
        put = request.success.add().request_put
        put.key, put.value, put.lease = key, value, lease
        put.ignore_lease = keeps_lease
    return request


def _build_deletion(deletes: Sequence[ConditionalDelete]) -> Any:
    from clusters.etcd.compat import etcdrpc

    request, compare = etcdrpc.TxnRequest(), etcdrpc.Compare
    for key, mod_revision, copy, value, lease in deletes:
        _require_revision(request, key, mod_revision)
        request.compare.add(
            key=copy, target=compare.VALUE, result=compare.EQUAL, value=value
        )
        request.compare.add(
            key=copy, target=compare.LEASE, result=compare.EQUAL, lease=lease
        )
        request.success.add().request_delete_range.key = key
    return request
