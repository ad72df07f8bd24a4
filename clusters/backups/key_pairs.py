"""Walk through a snapshot's keys and a running cluster's keys side by side."""

from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cached_property
from typing import Any, NamedTuple, Protocol

from clusters.core.backups.key_comparison import KeyState
from clusters.core.keyspace.encoding import (
    NUL,
    common_prefix,
    key_from_text,
    prefix_end,
)
from clusters.etcd.revision_keys import RevisionKeys


class KeySource(Protocol):
    """The keys of a snapshot or of an import; see `SnapshotKeys`."""

    def index(self) -> Iterator[None]: ...

    def read(self, start: bytes, end: bytes | None) -> list[Any]: ...

    def count(self, start: bytes = b"") -> int: ...


class KeyPair(NamedTuple):
    """A key's `mvccpb.KeyValue` in the snapshot and in the cluster, or None."""

    key: bytes
    stored: Any
    live: Any

    @property
    def state(self) -> KeyState:
        if self.stored is None:
            return KeyState.ADDED
        if self.live is None:
            return KeyState.MISSING
        is_same = self.stored.value == self.live.value
        return KeyState.UNCHANGED if is_same else KeyState.CHANGED

    @property
    def live_lease(self) -> int:
        return 0 if self.live is None else int(self.live.lease)


@dataclass(frozen=True)
class Window:
    """The keys of both sides in one range, in order. The next range starts at `end`.

    A `chosen` key that exists nowhere has a pair of two Nones.
    """

    stored: list[Any]
    live: list[Any]
    end: bytes
    chosen: bytes | None = None

    @property
    def is_identical(self) -> bool:
        """Return whether even the revisions are equal, which needs no `pairs`."""
        return self.stored == self.live

    @cached_property
    def pairs(self) -> list[KeyPair]:
        if self.chosen is not None and not (self.stored or self.live):
            return [KeyPair(self.chosen, None, None)]
        if not self.live:
            return [KeyPair(each.key, each, None) for each in self.stored]
        old, new = ({x.key: x for x in side} for side in (self.stored, self.live))
        return [KeyPair(key, old.get(key), new.get(key)) for key in sorted(old | new)]


@dataclass(frozen=True, slots=True)
class KeyScope:
    """All keys with `prefix`, or only the sorted `keys`, which share it."""

    prefix: bytes
    keys: tuple[bytes, ...] = ()

    @property
    def first(self) -> bytes:
        return self.keys[0] if self.keys else self.prefix

    @classmethod
    def parse(cls, prefix: str, keys: Sequence[str] = ()) -> KeyScope:
        chosen = tuple(sorted(set(map(key_from_text, keys))))
        shared = common_prefix(chosen)
        return cls(shared or key_from_text(prefix), chosen)


def iter_windows(
    snapshot: KeySource,
    live: RevisionKeys,
    scope: KeyScope,
    start: bytes,
    wants_added: Callable[[], bool] = lambda: False,
) -> Generator[Window]:
    """Yield the keys from `start` on; added keys are complete only while wanted.

    It reads ahead in threads, so close it before using or closing the snapshot, and
    before closing the session.
    """
    if not scope.keys:
        start = max(start, scope.prefix, NUL)
        end = prefix_end(scope.prefix)
        yield from _iter_range(snapshot, live, (start, end), wants_added)
    for key in scope.keys:
        if key >= start:
            end = key + NUL
            stored, (found, _) = snapshot.read(key, end), live.read(key, end)
            yield Window(stored, found, end, key)


def _iter_range(
    snapshot: KeySource,
    live: RevisionKeys,
    bounds: tuple[bytes, bytes],
    wants_added: Callable[[], bool],
) -> Iterator[Window]:
    """Limit each Range to the span of a batch of the snapshot's keys.

    etcd counts all keys of a range for each page, so pages that ran to the end of the
    prefix would take quadratic time. During a window, other threads read the next
    batch and its Range.
    """
    start, end = bounds

    def request(stored: list[Any], start: bytes) -> Any:
        if wants_added():
            return pool.submit(live.read, start, stored[-1].key + NUL)
        return pool.submit(live.read_permitted, [each.key for each in stored])

    with ThreadPoolExecutor(3) as pool:
        batches = _iter_batches(snapshot, start, end)
        requested = ((stored, request(stored, at)) for stored, at in batches)
        upcoming = pool.submit(next, requested, None)
        while current := upcoming.result():
            upcoming = pool.submit(next, requested, None)
            pending, reading = current
            found, has_more = reading.result()
            while has_more:
                start = found[-1].key + NUL
                stored = [each for each in pending if each.key < start]
                pending = pending[len(stored) :]
                yield Window(stored, found, start)
                found, has_more = request(pending, start).result()
            start = pending[-1].key + NUL
            yield Window(pending, found, start)
    has_more = end == NUL or start < end
    while has_more and wants_added():
        found, has_more = live.read(start, end)
        if found:
            start = found[-1].key + NUL
            yield Window([], found, start)


def _iter_batches(
    snapshot: KeySource, start: bytes, end: bytes
) -> Iterator[tuple[list[Any], bytes]]:
    """Yield each batch with the key from which it was read."""
    while stored := snapshot.read(start, None if end == NUL else end):
        yield stored, start
        start = stored[-1].key + NUL
