"""Earlier keys as a source for a comparison or an undo."""

import mmap
import sqlite3
from collections.abc import Generator, Iterable, Iterator
from itertools import batched
from typing import Any

from clusters.backups.point_in_time import Changes, iter_history
from clusters.core.keyspace.revisions import Revisions
from clusters.etcd_files.snapshot_keys import translate_read_errors

# Keys, each with its encoded KeyValue or with None for a delete. A later row wins.
Rows = Iterable[tuple[bytes, bytes | None]]

_ENTRIES_PER_STEP = 10_000
_MAX_BATCH_KEYS, _MAX_BATCH_BYTES = 1000, 4 << 20


class PastKeys:
    """Collects rows in a temporary file without a name. Used like `SnapshotKeys`.

    `path` identifies the data in a cache.
    """

    def __init__(self, path: str, prefix: bytes, steps: Generator[Rows]) -> None:
        self.path, self.prefix, self.has_failed = path, prefix, False
        self._steps = steps
        self._rows = sqlite3.connect("", check_same_thread=False)
        self._rows.executescript(
            "PRAGMA journal_mode = OFF; CREATE TABLE keys (key BLOB PRIMARY KEY, kv)"
        )

    def index(self) -> Iterator[None]:
        """Collect the rows, yielding often. A later call continues."""
        try:
            with translate_read_errors():
                for rows in self._steps:
                    self._rows.executemany("REPLACE INTO keys VALUES (?, ?)", rows)
                    yield
        except Exception:
            self.has_failed = True
            raise

    def read(self, start: bytes, end: bytes | None) -> list[Any]:
        from clusters.etcd.compat import etcdrpc

        query = "SELECT key, kv FROM keys WHERE key >= ? AND kv NOT NULL ORDER BY key"
        found: list[Any] = []
        size = 0
        with translate_read_errors():
            for key, encoded in self._rows.execute(query, (start,)):
                if end is not None and key >= end:
                    break
                found.append(etcdrpc.KeyValue.FromString(encoded))
                size += len(encoded)
                if len(found) == _MAX_BATCH_KEYS or size >= _MAX_BATCH_BYTES:
                    break
        return found

    def count(self, start: bytes = b"") -> int:
        query = "SELECT count(kv) FROM keys WHERE key >= ?"
        with translate_read_errors():
            return int(self._rows.execute(query, (start,)).fetchone()[0])

    def close(self) -> None:
        self._steps.close()
        self._rows.close()


def iter_stored_at(
    source: mmap.mmap, changes: Changes, prefix: bytes, revision: int
) -> Iterator[Rows]:
    """Yield the rows that leave the keys of a revision."""
    entries = iter_history(source, revision, revision, changes)
    for step in batched(entries, _ENTRIES_PER_STEP, strict=False):
        yield [
            (key, data[start:end] if is_put else None)
            for _, key, is_put, data, start, end in step
            if key and key.startswith(prefix)
        ]


def iter_stored_deleted(
    source: mmap.mmap, changes: Changes, prefix: bytes, revisions: Revisions
) -> Iterator[Rows]:
    """Yield the keys that these revisions deleted. The first pass finds their names."""

    def read() -> Iterator[tuple[Any, ...]]:
        entries = iter_history(source, revisions.first - 1, revisions.last, changes)
        return batched(entries, _ENTRIES_PER_STEP, strict=False)

    deleted: dict[bytes, bytes] = {}
    for step in read():
        deleted |= {
            key: name
            for name, key, is_put, *_ in step
            if not is_put
            and key.startswith(prefix)
            and int.from_bytes(name[:8]) in revisions
        }
        yield ()
    for step in read():
        # An entry's name begins with its revision.
        yield [
            (key, data[start:end])
            for name, key, is_put, data, start, end in step
            if is_put and name[:8] < deleted.get(key, b"")[:8]
        ]
