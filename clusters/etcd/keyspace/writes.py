"""Change keys by compare-and-swap, so that a repeated request changes nothing."""

from collections.abc import Mapping
from contextlib import suppress
from itertools import chain
from typing import Any

from clusters.core.errors import BackendError, ConflictError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import (
    NUL,
    key_from_text,
    key_to_text,
    prefix_range,
)
from clusters.core.keyspace.limits import MAX_DELETED_KEYS
from clusters.core.keyspace.results import PrefixCount, WriteResult
from clusters.etcd.compat import etcdrpc
from clusters.etcd.keyspace.past_values import iter_keys_at, iter_removed
from clusters.etcd.keyspace.session import KeySession

_SAMPLE_KEYS = 100


def put_key(
    session: KeySession, key: bytes, value: bytes, mod_revision: int, ttl: int = 0
) -> WriteResult:
    """Write the value if the key has this `mod_revision`, and keep its lease.

    With a `ttl`, a new key gets a lease of its own.
    """
    put = etcdrpc.PutRequest(key=key, value=value, ignore_lease=bool(mod_revision))
    put.lease = session.grant_lease(ttl) if ttl else 0
    try:
        change = etcdrpc.RequestOp(request_put=put)
        return _swap(session, key, mod_revision, change, value)
    except (BackendError, ConflictError) as error:
        if put.lease and error.code != errors.WRITE_UNCONFIRMED:
            with suppress(BackendError):  # it expires anyway
                session.revoke_lease(put.lease)
        raise


def delete_key(session: KeySession, key: bytes, mod_revision: int) -> WriteResult:
    delete = etcdrpc.RequestOp(request_delete_range=etcdrpc.DeleteRangeRequest(key=key))
    return _swap(session, key, mod_revision, delete, None)


def delete_selected(session: KeySession, keys: Mapping[str, int]) -> WriteResult:
    """Delete all keys if each has its `mod_revision`, or else none."""
    request = etcdrpc.TxnRequest()
    for text, mod_revision in keys.items():
        key = key_from_text(text)
        request.compare.append(_has_revision(key, mod_revision))
        request.success.add().request_delete_range.key = key
        request.failure.add(request_range={"key": key, "keys_only": True})
    response = session.txn(request)
    if not response.succeeded:
        for wanted, read in zip(request.compare, response.responses, strict=True):
            found = sum(kv.mod_revision for kv in read.response_range.kvs)
            if found != wanted.mod_revision:
                raise errors.key_changed_error(wanted.key, wanted.mod_revision, found)
    return WriteResult(revision=response.header.revision, count=len(keys))


def count_prefix(session: KeySession, prefix: bytes) -> PrefixCount:
    response = session.range(*prefix_range(prefix), limit=_SAMPLE_KEYS, keys_only=True)
    return PrefixCount(
        prefix=key_to_text(prefix),
        count=response.count,
        revision=response.header.revision,
        keys=tuple(key_to_text(kv.key) for kv in response.kvs),
    )


def delete_prefix(
    session: KeySession,
    prefix: bytes,
    count: int,
    revision: int,
    *,
    accepts_changes: bool = False,
) -> WriteResult:
    """Delete the keys if there are `count`, and none was written after `revision`.

    etcd cannot compare a count, so only the second condition is atomic. It ensures that
    no uncounted key or value is deleted. Whoever `accepts_changes` deletes those too.
    """
    key, end = prefix_range(prefix)
    current = session.range(key, end, count_only=True)
    if current.count > MAX_DELETED_KEYS:
        raise ConflictError(errors.too_many_keys_text(), code="too_many_keys")
    if current.header.revision < revision:  # these are other data
        raise errors.prefix_changed_error()
    if current.count != count and not accepts_changes:
        raise errors.prefix_changed_error(_find_changed(session, prefix, revision))
    is_unchanged = etcdrpc.Compare(
        key=key,
        range_end=end,
        target=etcdrpc.Compare.MOD,
        result=etcdrpc.Compare.LESS,
        mod_revision=revision + 1,
    )
    delete = etcdrpc.DeleteRangeRequest(key=key, range_end=end)
    response = session.txn(
        etcdrpc.TxnRequest(
            compare=[] if accepts_changes else [is_unchanged],
            success=[etcdrpc.RequestOp(request_delete_range=delete)],
        )
    )
    if not response.succeeded:
        raise errors.prefix_changed_error(_find_changed(session, prefix, revision))
    deleted = response.responses[0].response_delete_range.deleted
    return WriteResult(revision=response.header.revision, count=deleted)


def _find_changed(session: KeySession, prefix: bytes, revision: int) -> bytes:
    """Return a key that was written after the revision or, failing that, deleted."""
    with suppress(BackendError):  # such as a compaction
        now = session.range(prefix or NUL, count_only=True).header.revision
        pages = iter_keys_at(session, prefix, now, keys_only=True)
        written = (kv.key for kvs in pages for kv in kvs if kv.mod_revision > revision)
        deleted = chain.from_iterable(iter_removed(session, prefix, revision, now))
        return next(chain(written, deleted), b"")
    return b""


def _has_revision(key: bytes, mod_revision: int) -> Any:
    return etcdrpc.Compare(
        key=key,
        target=etcdrpc.Compare.MOD,
        result=etcdrpc.Compare.EQUAL,
        mod_revision=mod_revision,
    )


def _swap(
    session: KeySession, key: bytes, expected: int, change: Any, value: bytes | None
) -> WriteResult:
    is_unchanged = _has_revision(key, expected)
    read = etcdrpc.RequestOp(request_range=etcdrpc.RangeRequest(key=key))
    response = session.txn(
        etcdrpc.TxnRequest(compare=[is_unchanged], success=[change], failure=[read])
    )
    if response.succeeded:
        return WriteResult(revision=response.header.revision, count=1)
    kvs = response.responses[0].response_range.kvs
    if not kvs:
        raise errors.key_changed_error(key, expected, 0)
    raise errors.key_changed_error(
        key, expected, kvs[0].mod_revision, has_same_value=kvs[0].value == value
    )
