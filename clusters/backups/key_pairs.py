"""Walk through a snapshot's keys and a running cluster's keys side by side."""

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from clusters.core.backups.key_comparison import KeyState
from clusters.core.keyspace.encoding import NUL, key_from_text, prefix_end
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


class Window(NamedTuple):
    """The pairs of a range of keys, in order. The next range starts at `end`."""

    pairs: list[KeyPair]
    end: bytes


@dataclass(frozen=True, slots=True)
class KeyScope:
    """All keys with `prefix`, or only the sorted `keys`, which share it."""

    prefix: bytes
    keys: tuple[bytes, ...] = ()

    @property
    def first(self) -> bytes:
        return self.keys[0] if self.keys else self.prefix

    @classmethod
    def parse(cls, prefix: str, keys: Sequence[str] = ()) -> "KeyScope":
        chosen = tuple(sorted(set(map(key_from_text, keys))))
        shared = os.path.commonprefix(chosen)  # noqa: RUF071 (keys, not paths)
        return cls(shared or key_from_text(prefix), chosen)


def iter_windows(
    snapshot: KeySource,
    live: RevisionKeys,
    scope: KeyScope,
    start: bytes,
    wants_added: Callable[[], bool] = lambda: False,
) -> Iterator[Window]:
    """Yield the pairs from `start` on; added keys are complete only while wanted.

    A chosen key that exists nowhere has a pair of two Nones.
    """
    if not scope.keys:
        start = max(start, scope.prefix, NUL)
        end = prefix_end(scope.prefix)
        yield from _iter_range(snapshot, live, (start, end), wants_added)
    for key in scope.keys:
        if key >= start:
            end = key + NUL
            stored, (found, _) = snapshot.read(key, end), live.read(key, end)
            yield Window(_pair(stored, found) or [KeyPair(key, None, None)], end)


def _iter_range(
    snapshot: KeySource,
    live: RevisionKeys,
    bounds: tuple[bytes, bytes],
    wants_added: Callable[[], bool],
) -> Iterator[Window]:
    """Limit each Range to the span of a batch of the snapshot's keys.

    etcd counts all keys of a range for each page, so pages that ran to the end of the
    prefix would take quadratic time.
    """
    start, end = bounds
    pending: list[Any] = []
    while end == NUL or start < end:
        pending = pending or snapshot.read(start, None if end == NUL else end)
        if not wants_added():
            if not pending:
                return
            start = pending[0].key
        stop = pending[-1].key + NUL if pending else end
        found, has_more = live.read(start, stop)
        start = found[-1].key + NUL if has_more else stop
        stored = [each for each in pending if each.key < start]
        is_last = not pending and not has_more
        pending = pending[len(stored) :]
        if is_last:
            if found:
                yield Window(_pair([], found), found[-1].key + NUL)
            return
        yield Window(_pair(stored, found), start)


def _pair(stored: Sequence[Any], live: Sequence[Any]) -> list[KeyPair]:
    old, new = ({each.key: each for each in side} for side in (stored, live))
    return [KeyPair(key, old.get(key), new.get(key)) for key in sorted(old | new)]
