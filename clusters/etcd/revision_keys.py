"""Read a cluster's keys as they were at one revision, and write if they still are."""

from collections.abc import Sequence
from enum import Enum, auto
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple

from clusters.core.errors import BackendError, ConflictError, PanelError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL
from clusters.core.text import Text, say

if TYPE_CHECKING:
    from clusters.etcd.keyspace.session import KeySession

# The size of values is unknown before the first page, and a Range has no byte limit.
_FIRST_PAGE_KEYS = 16
_MAX_PAGE_KEYS = 1000
_PAGE_BYTES = 4 << 20
_PAGE_GROWTH = 4
_MAX_KNOWN_LEASES = 10_000


class ConditionalPut(NamedTuple):
    """A put that requires the key's `mod_revision`, which is 0 for an absent key."""

    key: bytes
    value: bytes
    lease: int
    mod_revision: int


class PutResult(Enum):
    """The result of a transaction. Unless WRITTEN, it changed nothing."""

    WRITTEN = auto()
    CONFLICT = auto()
    TOO_LARGE = auto()
    NO_LEASE = auto()


class RevisionKeys:
    """A session's keys at `revision`, or at the current one if that is 0.

    `key` is any key that the session may read. A `cluster_id` must be the cluster's.
    """

    def __init__(
        self, session: "KeySession", key: bytes, revision: int, cluster_id: str = ""
    ) -> None:
        self._session = session
        self._page_keys = _FIRST_PAGE_KEYS
        self.has_lease = lru_cache(_MAX_KNOWN_LEASES)(self._has_lease)
        self.revision = revision or session.revision
        header = self._range(key or NUL, b"", count_only=True).header
        self.cluster_id = f"{header.cluster_id:x}"
        if cluster_id not in {"", self.cluster_id}:
            raise _outdated_error(say("The cluster was restored after the comparison."))

    def read(self, start: bytes, end: bytes) -> tuple[list[Any], bool]:
        """Return the first `mvccpb.KeyValue`s of a range, and whether more follow."""
        try:
            response = self._range(start, end, limit=self._page_keys)
        except PanelError as error:
            is_too_large = error.code == errors.RESPONSE_TOO_LARGE
            if not is_too_large or self._page_keys == 1:
                raise
            self._page_keys = max(self._page_keys // _FIRST_PAGE_KEYS, 1)
            return self.read(start, end)
        found = list(response.kvs)
        if found:
            fitting = _PAGE_BYTES * len(found) // response.ByteSize()
            grown = min(self._page_keys * _PAGE_GROWTH, _MAX_PAGE_KEYS)
            self._page_keys = max(min(fitting, grown), 1)
        return found, response.more

    def count(self, start: bytes, end: bytes) -> int:
        return int(self._range(start, end, count_only=True).count)

    def read_current_value(self, key: bytes) -> bytes | None:
        return next((each.value for each in self._session.range(key).kvs), None)

    def put_all(self, puts: Sequence[ConditionalPut]) -> PutResult:
        """Write all keys or none. After Unavailable, either may have happened."""
        try:
            response = self._session.txn(_build_transaction(puts))
        except PanelError as error:
            if "requested lease not found" in str(error):
                return PutResult.NO_LEASE
            is_too_large = error.code == errors.request_too_large_error().code
            if is_too_large or "too many operations" in str(error):
                return PutResult.TOO_LARGE
            raise
        return PutResult.WRITTEN if response.succeeded else PutResult.CONFLICT

    def _has_lease(self, lease: int) -> bool:
        return bool(self._session.lease(lease).TTL >= 0)

    def _range(self, start: bytes, end: bytes, **options: Any) -> Any:
        try:
            return self._session.range(start, end, revision=self.revision, **options)
        except BackendError as error:
            if error.code != errors.REVISION_COMPACTED:
                raise
            text = say(
                "The revision of the comparison, {revision}, has been compacted.",
                revision=self.revision,
            )
            raise _outdated_error(text) from error


def _outdated_error(text: Text) -> ConflictError:
    return ConflictError(text, code="comparison_outdated", advice=say("Compare again."))


def _build_transaction(puts: Sequence[ConditionalPut]) -> Any:
    from clusters.etcd.compat import etcdrpc

    request = etcdrpc.TxnRequest()
    target, result = etcdrpc.Compare.MOD, etcdrpc.Compare.EQUAL
    for key, value, lease, mod_revision in puts:
        request.compare.add(
            key=key, target=target, result=result, mod_revision=mod_revision
        )
        put = request.success.add().request_put
        put.key, put.value, put.lease = key, value, lease
    return request
