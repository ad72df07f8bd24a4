"""Reading the keys of a snapshot file in key order, without etcd.

The file holds every revision in revision order. One pass records where the last
revision of each key is, in a temporary SQLite database that has no name on disk and
holds no values. Memory use does not depend on the size of the snapshot.
"""

import hashlib
import os
import sqlite3
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from itertools import chain, islice
from pathlib import Path
from typing import Any

from clusters.backups.bbolt import DamagedDatabaseError, Database, map_file, newest_meta
from clusters.backups.contents import iter_revisions
from clusters.core.backups.manifest import FILE_DAMAGED, USE_A_COPY
from clusters.core.errors import BackendError
from clusters.core.text import quote, say

_HASH_CHUNK_BYTES = 1 << 20
_REVISIONS_PER_STEP = 10_000
_MAX_BATCH_KEYS = 1000
_MAX_BATCH_BYTES = 4 << 20


class SnapshotKeys:
    """The keys under one prefix at the snapshot's last revision. Not thread-safe.

    Run `index` to its end before reading. Once `has_failed`, only close it.
    """

    def __init__(self, path: Path, sha256: str | None, prefix: bytes) -> None:
        """Pass no `sha256` only if the file was just verified."""
        self.path, self.prefix = path, prefix
        self.has_failed = False
        with translate_read_errors():
            self._file = path.open("rb")
        self._index = sqlite3.connect("", check_same_thread=False)
        self._steps = self._build(sha256)

    def index(self) -> Iterator[None]:
        """Verify the file and index it, yielding often. A later call continues."""
        try:
            with translate_read_errors():
                for _step in self._steps:  # `yield from` would close it with this one
                    yield
        except Exception:
            self.has_failed = True
            raise

    def read(self, start: bytes, end: bytes | None) -> list[Any]:
        """Return the first few `mvccpb.KeyValue`s from `start` up to `end`."""
        query = "SELECT start, size FROM keys WHERE key >= ? AND size > 0"
        if end is not None:
            query += " AND key < ?"
        bounds = (start,) if end is None else (start, end)
        spans, total = [], 0
        with translate_read_errors():
            rows = self._index.execute(f"{query} ORDER BY key", bounds)
            for offset, size in islice(rows, _MAX_BATCH_KEYS):
                spans.append((offset, size))
                if (total := total + size) >= _MAX_BATCH_BYTES:
                    break
            rows.close()
            return self._parse(spans)

    def count(self, start: bytes = b"") -> int:
        """Return the number of keys from `start` on."""
        query = "SELECT count(*) FROM keys WHERE key >= ? AND size > 0"
        with translate_read_errors():
            return int(self._index.execute(query, (start,)).fetchone()[0])

    def close(self) -> None:
        self._steps.close()
        self._index.close()
        self._file.close()

    def _parse(self, spans: list[tuple[int, int]]) -> list[Any]:
        from google.protobuf.message import DecodeError

        from clusters.etcd.compat import etcdrpc

        parse, file = etcdrpc.KeyValue.FromString, self._file.fileno()
        try:
            return [parse(os.pread(file, size, offset)) for offset, size in spans]
        except DecodeError as error:
            raise DamagedDatabaseError from error

    def _build(self, sha256: str | None) -> Generator[None, None, None]:
        digest = hashlib.sha256()
        while sha256 and (chunk := self._file.read(_HASH_CHUNK_BYTES)):
            digest.update(chunk)
            yield
        if sha256 not in {None, digest.hexdigest()}:
            raise DamagedDatabaseError
        self._index.execute("PRAGMA journal_mode = OFF")
        self._index.execute(
            "CREATE TABLE keys (key BLOB PRIMARY KEY, start, size) WITHOUT ROWID"
        )
        with map_file(self._file) as data:
            meta = newest_meta(data)
            if meta is None or len(data) < meta.size:
                raise DamagedDatabaseError
            yield from self._insert_revisions(Database(data, meta))
        self._index.commit()

    def _insert_revisions(self, database: Database) -> Iterator[None]:
        """Let each revision replace the previous one; a deletion has the size 0."""
        bucket = database.buckets().get(b"key")
        if bucket is None:
            raise DamagedDatabaseError
        revisions = iter_revisions(database, bucket)
        for first in revisions:
            step = chain([first], islice(revisions, _REVISIONS_PER_STEP))
            rows = (
                (key, start, end - start if is_put else 0)
                for _, key, is_put, start, end in step
                if key and key.startswith(self.prefix)
            )
            self._index.executemany("REPLACE INTO keys VALUES (?, ?, ?)", rows)
            yield


@contextmanager
def translate_read_errors() -> Iterator[None]:
    try:
        yield
    except DamagedDatabaseError as error:
        raise BackendError(
            FILE_DAMAGED, code="snapshot_damaged", advice=USE_A_COPY
        ) from error
    except (OSError, sqlite3.OperationalError) as error:
        raise BackendError(
            say("The snapshot cannot be read: {why}", why=quote(str(error))),
            code="snapshot_unreadable",
            advice=say(
                "Check the worker's snapshot folder and the free space in its "
                "temporary folder."
            ),
        ) from error
