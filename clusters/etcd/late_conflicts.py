"""Read both sides of a late transaction, and overwrite the target's."""

import hashlib
from collections.abc import Sequence
from dataclasses import replace
from itertools import compress
from typing import Any

from clusters.core.errors import BackendError, ConflictError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL
from clusters.core.keyspace.formats import preview
from clusters.core.migration.late_writes import (
    INCOMPLETE,
    Compared,
    HandledWrite,
    RecordedWrite,
    outdated_conflict_error,
)
from clusters.core.migration.results import (
    Conflict,
    ConflictingKey,
    CopyOutcome,
    KeySide,
)
from clusters.core.text import say
from clusters.etcd.late_writes import LateKey, Side, read_key, swap_keys
from clusters.etcd.revision_keys import PutResult, RevisionKeys

# The bytes to show of each value, and of all values of one side.
_PREVIEW_BYTES, _ALL_PREVIEW_BYTES = 4096, 256 * 1024
_NO_SUCH_REVISION = (errors.REVISION_COMPACTED, errors.future_revision_error().code)


def read_conflict(
    source: Side, target: Side, writes: Sequence[RecordedWrite]
) -> Conflict:
    live = RevisionKeys(target.session, NUL, 0)
    keys = _read_keys(source, target, writes, live.revision)
    lost = [_loses_lease(live, one) for one in keys]
    limit = min(_PREVIEW_BYTES, _ALL_PREVIEW_BYTES // len(writes))
    revision = max(write.revision for write in writes)
    return Conflict(
        fingerprint=str(Compared(revision, live.revision, _digest(keys, lost))),
        keys=tuple(
            ConflictingKey(
                key=one.write.key,
                source=_describe(one.wanted, limit),
                target=_describe(one.found, limit),
                loses_lease=loses_lease,
                keeps_lease=_keeps_lease(one),
            )
            for one, loses_lease in zip(keys, lost, strict=True)
        ),
        is_complete=writes[0].group != INCOMPLETE,
    )


def overwrite(
    source: Side, target: Side, writes: Sequence[RecordedWrite], shown: Compared
) -> tuple[HandledWrite, ...]:
    """Write all keys, unless one has changed since it was `shown`.

    A key that has a lease on the target keeps it. Another gets none if the target lacks
    its lease.
    """
    live = RevisionKeys(target.session, NUL, 0)
    keys = _read_keys(source, target, writes, shown.target_revision)
    lost = [_loses_lease(live, one) for one in keys]
    if _digest(keys, lost) != shown.digest:
        raise outdated_conflict_error()
    for one in compress(keys, lost):
        one.wanted.lease = 0
    result = swap_keys(live, keys, keeps_leases=True)
    if result == PutResult.TOO_LARGE:
        raise ConflictError(
            say("The transaction is too large for {name}.", name=target.name),
            code="transaction_too_large",
            advice=say("Raise its option max_request_bytes or max_txn_ops."),
        )
    if result != PutResult.WRITTEN:
        raise outdated_conflict_error()
    copied = live.written_revision
    return tuple(
        HandledWrite(
            write=replace(write, existed=bool(wanted), copied_revision=copied),
            outcome=CopyOutcome.PUT if wanted else CopyOutcome.DELETE,
        )
        for write, wanted, _ in keys
    )


def _read_keys(
    source: Side, target: Side, writes: Sequence[RecordedWrite], revision: int
) -> list[LateKey]:
    try:
        keys = [read_key(source, target, write, revision) for write in writes]
    except BackendError as error:
        if error.code in _NO_SUCH_REVISION:
            raise outdated_conflict_error() from error
        raise
    if any(kv and kv.mod_revision > write.revision for write, kv, _ in keys):
        raise outdated_conflict_error()
    return keys


def _loses_lease(live: RevisionKeys, key: LateKey) -> bool:
    lease = key.wanted.lease if key.wanted else 0
    return bool(lease) and not _keeps_lease(key) and not live.has_lease(lease)


def _keeps_lease(key: LateKey) -> bool:
    return bool(key.wanted and key.found and key.found.lease)


def _digest(keys: Sequence[LateKey], lost: Sequence[bool]) -> str:
    state = [(one.write.key, one.wanted is None) for one in keys], lost
    return hashlib.sha256(repr(state).encode()).hexdigest()[:8]


def _describe(kv: Any, limit: int) -> KeySide | None:
    if kv is None:
        return None
    return KeySide(
        preview=preview(kv.value[:limit]),
        is_truncated=len(kv.value) > limit,
        size=len(kv.value),
        mod_revision=kv.mod_revision,
        has_lease=bool(kv.lease),
    )
