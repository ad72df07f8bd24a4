"""Write a snapshot's keys to a running cluster, each by compare-and-swap."""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import suppress

from clusters.backups.key_pairs import KeyPair
from clusters.core.backups.key_restore import KeyOutcome, KeySelection
from clusters.core.backups.kubernetes_keys import must_keep_lease
from clusters.core.errors import PanelError
from clusters.core.keyspace.errors import quota_error
from clusters.etcd.revision_keys import (
    ConditionalDelete,
    ConditionalPut,
    PutResult,
    RevisionKeys,
)

# etcd's defaults allow 128 operations and 1.5 MiB. A batch that a cluster with lower
# limits refuses is halved.
MAX_BATCH_KEYS = 128
MAX_BATCH_BYTES = 512 * 1024
# A client's write waits for the transactions that etcd received before it.
MAX_IN_FLIGHT = 3
_QUOTA_EXCEEDED = quota_error().code
_REFUSALS = {
    PutResult.CONFLICT: KeyOutcome.WRITTEN_SINCE,
    PutResult.NO_LEASE: KeyOutcome.LEASE_EXPIRED,
    PutResult.TOO_LARGE: KeyOutcome.TOO_LARGE,
    PutResult.DENIED: KeyOutcome.NOT_WRITABLE,
}

Outcomes = Iterator[tuple[bytes, KeyOutcome]]
_Batch = Sequence[ConditionalPut]


def find_lease_obstacle(
    pair: KeyPair, selection: KeySelection, live: RevisionKeys
) -> KeyOutcome | None:
    """Return why a lease keeps a missing or changed key from being written."""
    lease = pair.stored.lease
    if lease and not live.has_lease(lease) and not _can_drop_lease(pair.key, selection):
        return KeyOutcome.LEASE_EXPIRED
    if pair.live_lease and not selection.overwrite_leased:
        return KeyOutcome.TARGET_LEASED
    return None


def _can_drop_lease(key: bytes, selection: KeySelection) -> bool:
    return selection.without_lease and not must_keep_lease(key)


class KeyWriter:
    """Restores the selected keys among pairs. `guard` runs before each transaction.

    A key is written only if its `mod_revision` is still that of the comparison, so
    repeating a write changes nothing. That also covers its lease: attaching one is a
    put, and its end deletes the key. A rename sets `get_old_key`, so that it brings
    back no key that a client has deleted since the export.
    """

    def __init__(
        self, live: RevisionKeys, selection: KeySelection, guard: Callable[[], None]
    ) -> None:
        self._live, self._selection, self._guard = live, selection, guard
        self.get_old_key: Callable[[bytes], bytes] | None = None
        # More than one only while the cluster accepts them.
        self._max_in_flight = 1
        # After a conflict, each batch is read first, until one has no conflict.
        self._expects_conflicts = False

    def restore(self, pairs: Iterable[KeyPair]) -> Outcomes:
        """Yield the outcome of each selected key."""
        puts = []
        for pair in pairs:
            if pair.stored is None and self._selection.keys:
                yield pair.key, KeyOutcome.NOT_IN_SNAPSHOT
            elif not self._selection.includes(pair.state):
                continue
            elif obstacle := find_lease_obstacle(pair, self._selection, self._live):
                yield pair.key, obstacle
            else:
                puts.append(self._build_put(pair))
        comparisons = 2 if self.get_old_key else 1
        batches = _split_into_batches(puts, MAX_BATCH_KEYS // comparisons)
        with ThreadPoolExecutor(MAX_IN_FLIGHT) as pool:
            yield from self._write(pool, batches)

    def _build_put(self, pair: KeyPair) -> ConditionalPut:
        lease, keeps_lease = pair.stored.lease, bool(pair.live_lease)
        if keeps_lease or (lease and not self._live.has_lease(lease)):
            lease = 0
        mod_revision = 0 if pair.live is None else pair.live.mod_revision
        old_key = self.get_old_key(pair.key) if self.get_old_key else b""
        return ConditionalPut(
            pair.key, pair.stored.value, lease, mod_revision, old_key, keeps_lease
        )

    def _write(
        self, pool: Executor, batches: Iterable[_Batch], *, is_retry: bool = False
    ) -> Outcomes:
        """Yield the outcomes in order. An error follows those of all written keys."""
        sent: deque[tuple[_Batch, Future[PutResult]]] = deque()
        try:
            for selected in batches:
                batch = selected
                if self._expects_conflicts and not is_retry:
                    batch = yield from self._remove_conflicts(selected)
                if not batch:
                    continue
                self._guard()
                sent.append((batch, pool.submit(self._live.put_all, batch)))
                while len(sent) >= self._max_in_flight:
                    yield from self._finish(pool, *sent.popleft())
            while sent:
                yield from self._finish(pool, *sent.popleft())
        except Exception:
            for batch, answer in sent:
                with suppress(PanelError):
                    yield from self._await_written(batch, answer)
            raise

    def _await_written(self, batch: _Batch, answer: Future[PutResult]) -> Outcomes:
        """Yield the keys that a transaction wrote, then raise its error, if any."""
        try:
            if answer.result() == PutResult.WRITTEN:
                yield from ((put.key, KeyOutcome.RESTORED) for put in batch)
        except PanelError as error:
            # If the quota is reached between its two checks, etcd writes and refuses.
            for put in batch if error.code == _QUOTA_EXCEEDED else ():
                if self._live.read_current_value(put.key) == put.value:
                    yield put.key, KeyOutcome.RESTORED
            raise

    def _finish(
        self, pool: Executor, batch: _Batch, answer: Future[PutResult]
    ) -> Outcomes:
        yield from self._await_written(batch, answer)
        result, half = answer.result(), len(batch) // 2
        is_accepted = result == PutResult.WRITTEN and not self._expects_conflicts
        self._max_in_flight = MAX_IN_FLIGHT if is_accepted else 1
        if result == PutResult.WRITTEN:
            return
        rest = batch
        if result == PutResult.CONFLICT:
            rest = yield from self._remove_conflicts(batch)
        if len(rest) < len(batch):
            yield from self._write(pool, [rest], is_retry=True)
        elif half:
            yield from self._write(pool, (batch[:half], batch[half:]), is_retry=True)
        elif result == PutResult.NO_LEASE and _can_drop_lease(
            batch[0].key, self._selection
        ):
            yield from self._write(pool, [[batch[0]._replace(lease=0)]], is_retry=True)
        else:
            yield batch[0].key, _REFUSALS[result]

    def _remove_conflicts(
        self, batch: _Batch
    ) -> Generator[tuple[bytes, KeyOutcome], None, _Batch]:
        """Yield the outcomes of the puts that would fail now, and return the others."""
        keys = (key for put in batch for key in (put.key, put.old_key) if key)
        if (current := self._live.read_current(keys)) is None:
            return batch
        rest = []
        for put in batch:
            found = current.get(put.key)
            # The other writer may be an earlier attempt at this restore.
            if found is not None and found.value == put.value:
                yield put.key, KeyOutcome.RESTORED
            elif put.old_key and put.old_key not in current:
                yield put.key, KeyOutcome.SOURCE_MISSING
            elif put.mod_revision != (0 if found is None else found.mod_revision):
                yield put.key, KeyOutcome.WRITTEN_SINCE
            else:
                rest.append(put)
        self._expects_conflicts = len(rest) < len(batch)
        return rest


def delete_sources(
    live: RevisionKeys,
    deletes: Iterable[ConditionalDelete],
    guard: Callable[[], None],
    max_keys: int = MAX_BATCH_KEYS // 3,  # each has three comparisons
) -> Outcomes:
    """Delete each old key of a rename, unless it or its copy has changed."""
    for batch in _split_into_batches(deletes, max_keys):
        guard()
        if live.delete_all(batch) == PutResult.WRITTEN:
            yield from ((each.key, KeyOutcome.SOURCE_DELETED) for each in batch)
        elif len(batch) > 1:
            yield from delete_sources(live, batch, guard, len(batch) // 2)
        elif (
            live.read_current_value(batch[0].key) is None
        ):  # as after an earlier attempt
            yield batch[0].key, KeyOutcome.SOURCE_DELETED
        else:
            yield batch[0].key, KeyOutcome.SOURCE_CHANGED


def _split_into_batches[ChangeT: (ConditionalPut, ConditionalDelete)](
    puts: Iterable[ChangeT], max_keys: int
) -> Iterator[list[ChangeT]]:
    batch: list[ChangeT] = []
    total = 0
    for put in puts:
        size = 2 * len(put.key) + len(put.value)
        if batch and (len(batch) == max_keys or total + size > MAX_BATCH_BYTES):
            yield batch
            batch, total = [], 0
        batch.append(put)
        total += size
    if batch:
        yield batch
