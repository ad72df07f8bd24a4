"""Write an etcd database as it was at an earlier revision, from a snapshot's history.

The result is compacted at the revision before the target: all history could exceed the
quota, and a delete at the target must stay for etcd to find its revision. Sources:
https://github.com/etcd-io/etcd, `server/storage/mvcc/hash.go` for HashKV and
`server/lease/leasepb` for leases.
"""

import mmap
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from itertools import takewhile
from typing import IO

import google_crc32c

from clusters.backups.bbolt import DamagedDatabaseError, Database, newest_meta
from clusters.backups.bbolt_writer import DatabaseWriter, Entry
from clusters.backups.contents import iter_revisions
from clusters.core.backups.rewind import DEFAULT_LEASE_TTL

_COMPACTION_MARKS = (b"scheduledCompactRev", b"finishedCompactRev")
_PACE_ENTRIES = 10_000
# The flags of an entry: it is in the new file; it is a key's value at the target.
_IS_KEPT, _IS_LIVE = 1, 2
_UINT64, _VARINT_MORE = (1 << 64) - 1, 0x80
# An entry's number, shifted left by one, with 1 added for a put.
_LAST_ENTRIES = """
    SELECT key = x'', max(CASE WHEN is_compacted THEN entry END), max(entry)
    FROM history GROUP BY key
"""


class CompactedError(Exception):
    """The snapshot's history begins at `revision`, after the target."""

    def __init__(self, revision: int) -> None:
        super().__init__(revision)
        self.revision = revision


@dataclass(frozen=True, kw_only=True, slots=True)
class Rewound:
    """What etcd must report for the new file, and the number of leases added to it."""

    compact_revision: int
    keys: int
    hash_kv: int
    added_leases: int


def rewind_database(
    source: mmap.mmap, target: IO[bytes], revision: int, pace: Callable[[], None]
) -> Rewound:
    """Write the database at `revision`, which the source must have reached.

    `pace` is called often and may raise. Raises CompactedError or DamagedDatabaseError.
    """
    meta = newest_meta(source)
    if meta is None or len(source) < meta.size:
        raise DamagedDatabaseError
    database = Database(source, meta)
    buckets = database.buckets()
    if not buckets.keys() >= {b"key", b"meta", b"lease"}:
        raise DamagedDatabaseError
    settings = dict(_read_bucket(database, buckets[b"meta"]))
    first = max(int.from_bytes(settings.pop(m, b"")[:8]) for m in _COMPACTION_MARKS)
    if revision < first:
        raise CompactedError(first)
    history = _History(database, buckets[b"key"], revision, first, pace)
    if history.compacted:
        mark = history.compacted.to_bytes(8) + b"_" + bytes(8)
        settings |= dict.fromkeys(_COMPACTION_MARKS, mark)
    writer = DatabaseWriter(target, meta.page_size)
    writer.add_bucket(b"key", history.select())
    # etcd never expires a key whose lease it does not know.
    leases = dict(_read_bucket(database, buckets[b"lease"]))
    added = [entry for entry in map(_lease, history.leases) if entry[0] not in leases]
    replaced = {
        b"meta": sorted(settings.items()),
        b"lease": sorted([*leases.items(), *added]),
        b"alarm": [],  # they are about the later data
    }
    for name in sorted(buckets.keys() - {b"key"}):
        entries = replaced.get(name, _read_bucket(database, buckets[name]))
        writer.add_bucket(name, entries)
    writer.finish()
    return Rewound(
        compact_revision=history.compacted,
        keys=history.keys,
        hash_kv=history.hash_kv,
        added_leases=len(added),
    )


class _History:
    """The `key` bucket up to a revision. Read `select` to its end for the totals."""

    def __init__(
        self,
        database: Database,
        bucket: int,
        revision: int,
        first: int,
        pace: Callable[[], None],
    ) -> None:
        self._database, self._bucket, self._pace = database, bucket, pace
        self.compacted = max(revision - 1, first)
        # An entry's name begins with its revision, so these compare as bounds.
        self._end = (revision + 1).to_bytes(8)
        self._uncompacted = (self.compacted + 1).to_bytes(8)
        self.keys, self.hash_kv = 0, google_crc32c.value(b"key")
        self.leases: set[int] = set()

    def select(self) -> Iterator[Entry]:
        """Yield the entries that a compaction would leave."""
        from google.protobuf.message import DecodeError

        from clusters.etcd.compat import etcdrpc

        flags, has_live = self._mark_entries()
        for (name, _, _, start, end), flag in zip(self._read(), flags, strict=True):
            is_uncompacted = name >= self._uncompacted
            if not (flag or is_uncompacted):
                continue
            value = self._database.data[start:end]
            # Of the compacted entries, etcd hashes the live ones, or all if none is.
            if is_uncompacted or flag & _IS_LIVE or not has_live:
                self.hash_kv = google_crc32c.extend(self.hash_kv, name + value)
            try:
                if flag & _IS_LIVE and (
                    lease := etcdrpc.KeyValue.FromString(value).lease
                ):
                    self.leases.add(lease)
            except DecodeError as error:
                raise DamagedDatabaseError from error
            yield name, value

    def _mark_entries(self) -> tuple[bytearray, bool]:
        """Return each entry's flags, and whether any is live.

        A temporary database without a name on disk sorts the keys in bounded memory.
        """
        # `--bump-revision` writes an entry without a value, which etcd reads as a put.
        rows = (
            (key, name < self._uncompacted, number << 1 | (is_put or start == end))
            for number, (name, key, is_put, start, end) in enumerate(self._read())
        )
        has_live = False
        with closing(sqlite3.connect("")) as index:
            index.execute("PRAGMA journal_mode = OFF")
            index.execute("CREATE TABLE history (key BLOB, is_compacted, entry)")
            added = index.executemany("INSERT INTO history VALUES (?, ?, ?)", rows)
            flags = bytearray(added.rowcount)
            for is_bump, last_compacted, last in index.execute(_LAST_ENTRIES):
                if last_compacted and last_compacted & 1:
                    flags[last_compacted >> 1] |= _IS_KEPT
                if last & 1:
                    flags[last >> 1] |= _IS_LIVE
                    self.keys += not is_bump
                    has_live = True
        return flags, has_live

    def _read(self) -> Iterator[tuple[bytes, bytes, bool, int, int]]:
        entries = iter_revisions(self._database, self._bucket)
        for number, entry in enumerate(takewhile(lambda e: e[0] < self._end, entries)):
            if not number % _PACE_ENTRIES:
                self._pace()
            yield entry


def _read_bucket(database: Database, bucket: int) -> Iterator[Entry]:
    for leaf in database.leaves(bucket):
        for key, start, end in database.entries(leaf):
            yield key, database.data[start:end]


def _lease(lease_id: int) -> Entry:
    """Return the entry of a lease: protobuf fields 1 and 2 are its ID and TTL."""
    unsigned = lease_id & _UINT64
    message = b"\x08" + _varint(unsigned) + b"\x10" + _varint(DEFAULT_LEASE_TTL)
    return unsigned.to_bytes(8), message


def _varint(number: int) -> bytes:
    rest, low = divmod(number, _VARINT_MORE)
    return bytes([low | _VARINT_MORE]) + _varint(rest) if rest else bytes([low])
