"""List the keys written to a migration's source, and copy them to its target."""

import time
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

from clusters.core.errors import BackendError, PanelError
from clusters.core.keyspace import errors
from clusters.core.keyspace.encoding import NUL, key_from_text, key_to_text
from clusters.core.keyspace.limits import MAX_KEY_BYTES
from clusters.core.migration.late_writes import (
    HandledWrite,
    RecordedWrite,
    SourceCheck,
    history_replaced_error,
)
from clusters.core.migration.results import MAX_LATE_WRITES, CopyOutcome
from clusters.etcd.keyspace.changes import read_changes
from clusters.etcd.keyspace.session import KeySession
from clusters.etcd.revision_keys import (
    ConditionalDelete,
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


def check_source(
    session: KeySession, revision: int, known: Collection[str]
) -> SourceCheck:
    """Return each key's last write after `revision`, of `known` keys and a few more."""
    changes, listed = read_changes(session, revision), set(known)
    found: dict[str, RecordedWrite] = {}
    is_complete = changes.is_complete
    for change in changes.writes:
        key = key_to_text(change.key)
        has_room = len(listed) < MAX_LATE_WRITES and len(change.key) <= MAX_KEY_BYTES
        if key not in listed and not has_room:
            is_complete = False
            continue
        listed.add(key)
        existed = found[key].existed if key in found else change.existed
        found[key] = RecordedWrite(
            key=key,
            revision=change.revision,
            is_delete=change.is_delete,
            existed=existed if changes.is_complete else None,
        )
    writes = tuple(found.values())
    return SourceCheck(
        revision=changes.revision, writes=writes, is_complete=is_complete
    )


class Side(NamedTuple):
    """The source or the target, with its revision at the cut-over."""

    name: str
    session: KeySession
    revision: int

    def read(self, key: bytes) -> Any:
        return next(iter(self.session.range(key).kvs), None)


class LateCopier:
    """Copies the source's keys as of `revision`, each by compare-and-swap."""

    def __init__(self, source: Side, target: Side, revision: int) -> None:
        if target.session.revision < target.revision:
            raise history_replaced_error(target.name)
        self._source, self._target, self._revision = source, target, revision
        self._keys = RevisionKeys(target.session, NUL, 0)

    def run(
        self, writes: Sequence[RecordedWrite], *, is_preview: bool
    ) -> tuple[HandledWrite, ...]:
        """Handle at least the first of the writes, or raise."""
        handled: list[HandledWrite] = []
        deadline = time.monotonic() + PART_SECONDS
        try:
            for write in writes:
                handled.append(self._handle(write, is_preview=is_preview))
                if time.monotonic() > deadline:
                    break
        except PanelError:
            if not handled:  # otherwise these must be stored; the next call reports it
                raise
        return tuple(handled)

    def _handle(self, write: RecordedWrite, *, is_preview: bool) -> HandledWrite:
        key = key_from_text(write.key)
        wanted, found = self._source.read(key), self._target.read(key)
        if wanted and wanted.mod_revision < write.revision:
            raise history_replaced_error(self._source.name)
        if wanted and wanted.mod_revision > self._revision:
            return HandledWrite(write=write, outcome=None)
        outcome = self._decide(write, wanted, found)
        write = replace(write, existed=True) if found else write
        if is_preview or outcome not in {CopyOutcome.PUT, CopyOutcome.DELETE}:
            return HandledWrite(write=write, outcome=outcome)
        if refusal := _REFUSALS.get(self._swap(key, wanted, found)):
            return HandledWrite(write=write, outcome=refusal)
        copied = self._keys.written_revision
        write = replace(write, existed=bool(wanted), copied_revision=copied)
        return HandledWrite(write=write, outcome=outcome)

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

    def _swap(self, key: bytes, wanted: Any, found: Any) -> PutResult:
        expected = found.mod_revision if found else 0
        if wanted:
            put = ConditionalPut(key, wanted.value, wanted.lease, expected)
            return self._keys.put_all([put])
        delete = ConditionalDelete(key, expected, key, found.value, found.lease)
        return self._keys.delete_all([delete])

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
    def _target_writes(self) -> dict[bytes, int]:
        """Return each key's last revision, as far as the target's history is read."""
        changes = read_changes(self._target.session, self._target.revision)
        return {change.key: change.revision for change in changes.writes}


def _content(kv: Any) -> tuple[bytes, int] | None:
    return (kv.value, kv.lease) if kv else None
