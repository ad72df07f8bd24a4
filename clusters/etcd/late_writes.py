"""List the keys written to a migration's source, and copy them to its target."""

import time
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import groupby
from typing import Any, NamedTuple

from clusters.core.errors import BackendError, PanelError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL, key_from_text, key_to_text
from clusters.core.keyspace.limits import MAX_KEY_BYTES
from clusters.core.migration.late_writes import (
    INCOMPLETE,
    HandledWrite,
    RecordedWrite,
    SourceCheck,
    history_replaced_error,
    join_transactions,
)
from clusters.core.migration.options import get_limit
from clusters.core.migration.results import MAX_LATE_WRITES, CopyOutcome
from clusters.etcd.keyspace.changes import Changes, read_changes
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.revision_keys import (
    ConditionalPut,
    PutResult,
    RevisionKeys,
)

# A copy takes as many live reads as it needs, so that none runs into the time limit.
PART_SECONDS = 10.0
_REFUSALS = {
    PutResult.CONFLICT: CopyOutcome.CHANGED_ON_TARGET,
    PutResult.NO_LEASE: CopyOutcome.LEASE_MISSING,
    PutResult.TOO_LARGE: CopyOutcome.TOO_LARGE,
}
_CHANGES = {CopyOutcome.PUT, CopyOutcome.DELETE}


def check_source(
    session: KeySession, revision: int, known: Collection[str]
) -> SourceCheck:
    """Return each key's last write after `revision`, of `known` keys and a few more."""
    changes, listed = read_changes(session, revision), set(known)
    writes: list[RecordedWrite] = []
    unlisted: set[int] = set()  # the revisions of keys that have no room
    for change in changes.writes:
        key = key_to_text(change.key)
        has_room = len(listed) < MAX_LATE_WRITES and len(change.key) <= MAX_KEY_BYTES
        if key not in listed and not has_room:
            unlisted.add(change.revision)
            continue
        listed.add(key)
        write = RecordedWrite(
            key=key,
            revision=change.revision,
            is_delete=change.is_delete,
            existed=change.existed if changes.is_complete else None,
        )
        writes.append(write)
    transactions = join_transactions(
        replace(one, transaction=INCOMPLETE) if one.revision in unlisted else one
        for one in writes
    )
    existed = {one.key: one.existed for one in reversed(writes)}
    return SourceCheck(
        revision=changes.revision,
        writes=tuple(
            replace(one, existed=existed[key], transaction=transactions[key])
            for key, one in {one.key: one for one in writes}.items()
        ),
        is_complete=changes.is_complete and not unlisted,
    )


class Side(NamedTuple):
    """The source or the target, with its revision at the cut-over."""

    name: str
    session: KeySession
    revision: int

    def read(self, key: bytes, revision: int = 0) -> Any:
        return next(iter(self.session.range(key, revision=revision).kvs), None)


class LateKey(NamedTuple):
    """A late write, with the key as the source has it and as the target does."""

    write: RecordedWrite
    wanted: Any
    found: Any


def read_key(
    source: Side, target: Side, write: RecordedWrite, target_revision: int = 0
) -> LateKey:
    key = key_from_text(write.key)
    wanted = source.read(key)
    if wanted and wanted.mod_revision < write.revision:
        raise history_replaced_error(source.name, is_source=True)
    return LateKey(write, wanted, target.read(key, target_revision))


def find_equal(source: Side, target: Side, writes: Sequence[RecordedWrite]) -> set[int]:
    """Return the transactions of which the target has every key as the source does."""
    keys = (read_key(source, target, write) for write in writes)
    differing = {k.write.group for k in keys if _content(k.wanted) != _content(k.found)}
    return {write.group for write in writes} - differing


def swap_keys(
    target: RevisionKeys, keys: Sequence[LateKey], *, keeps_leases: bool = False
) -> PutResult:
    """Write all keys, unless one has changed on the target since it was read.

    With `keeps_leases`, a key that has a lease on the target stays attached to it.
    """
    puts, deletes = [], {}
    for write, kv, old in keys:
        revision = old.mod_revision if old else 0
        if kv and keeps_leases and old and old.lease:
            puts.append(ConditionalPut(kv.key, kv.value, 0, revision, keeps_lease=True))
        elif kv:
            puts.append(ConditionalPut(kv.key, kv.value, kv.lease, revision))
        else:
            deletes[key_from_text(write.key)] = revision
    return target.change_all(puts, deletes)


class LateCopier:
    """Copies the source's keys as of `revision`, a transaction at a time.

    A preview takes the target's request limits from its `options`.
    """

    def __init__(
        self, source: Side, target: Side, revision: int, options: Mapping[str, Any]
    ) -> None:
        if target.session.revision < target.revision:
            raise history_replaced_error(target.name, is_source=False)
        self._source, self._target, self._revision = source, target, revision
        self._options = options
        self._keys = RevisionKeys(target.session, NUL, 0)

    def run(
        self, writes: Sequence[RecordedWrite], *, is_preview: bool
    ) -> tuple[HandledWrite, ...]:
        """Handle at least the first transaction, or raise. Its writes are adjacent."""
        handled: list[HandledWrite] = []
        deadline = time.monotonic() + PART_SECONDS
        try:
            for _, group in groupby(writes, lambda write: write.group):
                handled += self._handle(list(group), is_preview=is_preview)
                if time.monotonic() > deadline:
                    break
        except PanelError:
            if not handled:  # otherwise these must be stored; the next call reports it
                raise
        return tuple(handled)

    def _handle(
        self, writes: Sequence[RecordedWrite], *, is_preview: bool
    ) -> list[HandledWrite]:
        keys = [read_key(self._source, self._target, write) for write in writes]
        if any(one.wanted and one.wanted.mod_revision > self._revision for one in keys):
            return [HandledWrite(write=write, outcome=None) for write in writes]
        outcomes = [self._decide(*one) for one in keys]
        changed = [k for k, one in zip(keys, outcomes, strict=True) if one in _CHANGES]
        refusal = None
        if writes[0].group == INCOMPLETE or {*outcomes} - {
            CopyOutcome.EQUAL,
            *_CHANGES,
        }:
            refusal = CopyOutcome.TRANSACTION_SKIPPED
        elif is_preview:
            refusal = CopyOutcome.TOO_LARGE if self._exceeds_limits(changed) else None
        elif changed:
            refusal = _REFUSALS.get(swap_keys(self._keys, changed))
        handled = []
        for (write, wanted, found), outcome in zip(keys, outcomes, strict=True):
            done = replace(write, existed=True) if found else write
            if outcome in _CHANGES and not (refusal or is_preview):
                copied = self._keys.written_revision
                done = replace(write, existed=bool(wanted), copied_revision=copied)
            result = refusal if refusal and outcome in _CHANGES else outcome
            is_new = result == CopyOutcome.PUT and not found
            is_unsure = is_new and not self._target_changes.is_complete
            handled.append(
                HandledWrite(
                    write=done, outcome=result, may_have_been_deleted=is_unsure
                )
            )
        return handled

    def _decide(self, write: RecordedWrite, wanted: Any, found: Any) -> CopyOutcome:
        if _content(wanted) == _content(found):
            return CopyOutcome.EQUAL
        since = write.copied_revision or self._target.revision
        if found.mod_revision > since if found else self._was_deleted(write, since):
            return CopyOutcome.CHANGED_ON_TARGET
        if not wanted:
            # After a put, its lease has expired, but may be renewed on the target.
            return CopyOutcome.DELETE if write.is_delete else CopyOutcome.LEASE_MISSING
        has_lease = not wanted.lease or self._keys.has_lease(wanted.lease)
        return CopyOutcome.PUT if has_lease else CopyOutcome.LEASE_MISSING

    def _exceeds_limits(self, keys: Sequence[LateKey]) -> bool:
        size = sum(len(kv.key) + len(kv.value) for _, kv, _ in keys if kv)
        needed = {"max_txn_ops": len(keys), "max_request_bytes": size}
        return any(n > get_limit(self._options, o) for o, n in needed.items())

    def _was_deleted(self, write: RecordedWrite, since: int) -> bool:
        """Return whether the target has had a key that it lacks now."""
        key = key_from_text(write.key)
        if write.existed or (
            not write.copied_revision and self._was_in_snapshot(write)
        ):
            return True
        return self._target_writes.get(key, 0) > since

    def _was_in_snapshot(self, write: RecordedWrite) -> bool:
        """Return whether the cut-over copied the key, and True if that is unknown."""
        key = key_from_text(write.key)
        for _, session, revision in (self._target, self._source):
            try:
                return bool(
                    session.range(key, revision=revision, count_only=True).count
                )
            except BackendError as error:
                if error.code != errors.REVISION_COMPACTED:
                    raise
        return write.existed is None

    @cached_property
    def _target_changes(self) -> Changes:
        return read_changes(self._target.session, self._target.revision)

    @cached_property
    def _target_writes(self) -> dict[bytes, int]:
        """Return each key's last revision, as far as the target's history is read."""
        return {change.key: change.revision for change in self._target_changes.writes}


def _content(kv: Any) -> tuple[bytes, int] | None:
    return (kv.value, kv.lease) if kv else None
