"""Read both sides of a late transaction, and overwrite the target's."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from clusters.core.errors import BackendError, ConflictError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL, key_from_text
from clusters.core.keyspace.formats import preview
from clusters.core.migration.late_writes import (
    INCOMPLETE,
    HandledWrite,
    RecordedWrite,
    history_replaced_error,
    outdated_conflict_error,
)
from clusters.core.migration.results import (
    Conflict,
    ConflictingKey,
    CopyOutcome,
    KeySide,
)
from clusters.core.text import say
from clusters.etcd.late_writes import Side, swap_keys
from clusters.etcd.revision_keys import PutResult, RevisionKeys

# The bytes to show of each value, and of all values of one side.
_PREVIEW_BYTES, _ALL_PREVIEW_BYTES = 4096, 256 * 1024


def read_conflict(
    source: Side, target: Side, writes: Sequence[RecordedWrite]
) -> Conflict:
    keys = RevisionKeys(target.session, NUL, 0)
    limit = min(_PREVIEW_BYTES, _ALL_PREVIEW_BYTES // len(writes))

    def compare(write: RecordedWrite) -> ConflictingKey:
        wanted = _read_source(source, write)
        return ConflictingKey(
            key=write.key,
            source=_describe(wanted, limit),
            target=_describe(_read_target(target, write, keys.revision), limit),
            loses_lease=bool(wanted and wanted.lease)
            and not keys.has_lease(wanted.lease),
        )

    return Conflict(
        revision=max(write.revision for write in writes),
        target_revision=keys.revision,
        keys=tuple(map(compare, writes)),
        is_complete=writes[0].group != INCOMPLETE,
    )


def overwrite(
    source: Side, target: Side, writes: Sequence[RecordedWrite], shown: int
) -> tuple[HandledWrite, ...]:
    """Write all keys, unless one has changed since the target's revision `shown`.

    A key whose lease the target lacks gets none.
    """
    keys, pairs = RevisionKeys(target.session, NUL, 0), []
    for write in writes:
        wanted = _read_source(source, write)
        if wanted and wanted.lease and not keys.has_lease(wanted.lease):
            wanted.lease = 0
        pairs.append((write.key, wanted, _read_target(target, write, shown)))
    match swap_keys(keys, pairs):
        case PutResult.WRITTEN:
            return tuple(
                HandledWrite(
                    write=replace(
                        write, existed=bool(kv), copied_revision=keys.written_revision
                    ),
                    outcome=CopyOutcome.PUT if kv else CopyOutcome.DELETE,
                )
                for write, (_, kv, _) in zip(writes, pairs, strict=True)
            )
        case PutResult.TOO_LARGE:
            raise ConflictError(
                say("The transaction is too large for {name}.", name=target.name),
                code="transaction_too_large",
                advice=say("Raise its option max_request_bytes or max_txn_ops."),
            )
        case _:
            raise outdated_conflict_error()


def _read_source(source: Side, write: RecordedWrite) -> Any:
    found = source.read(key_from_text(write.key))
    if found and found.mod_revision < write.revision:
        raise history_replaced_error(source.name)
    if found and found.mod_revision > write.revision:
        raise outdated_conflict_error()
    return found


def _read_target(target: Side, write: RecordedWrite, revision: int) -> Any:
    try:
        return target.read(key_from_text(write.key), revision)
    except BackendError as error:
        if error.code in {
            errors.REVISION_COMPACTED,
            errors.future_revision_error().code,
        }:
            raise outdated_conflict_error() from error
        raise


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
