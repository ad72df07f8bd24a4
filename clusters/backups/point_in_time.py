"""Write an etcd database as it was at a revision, from a snapshot and later changes.

The result is compacted at the revision before the target: all history could exceed the
quota, and a delete at the target must stay for etcd to find its revision. Sources:
https://github.com/etcd-io/etcd, `server/storage/mvcc/hash.go` for HashKV and
`server/lease/leasepb` for leases.

etcd's file layout is not a public interface, so the result must pass a test restore
before it replaces any data.
"""

import mmap
import sqlite3
import struct
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass
from itertools import chain, islice
from typing import IO, Any

import google_crc32c

from clusters.core.backups.point_in_time import DEFAULT_LEASE_TTL, UnknownLeases
from clusters.core.keyspace.results import KeyValue
from clusters.etcd_files.bbolt import DamagedDatabaseError, Database, newest_meta
from clusters.etcd_files.bbolt_writer import DatabaseWriter, Entry
from clusters.etcd_files.contents import iter_revisions

# Reads a change log as `ChangeLogFolder.read_events` does, and adds the TTLs of leases.
Changes = Callable[[dict[int, int]], Iterable[tuple[float, int, Any]]]
# Returns the TTLs that other files have for some leases.
FindTtls = Callable[[Collection[int]], Mapping[int, int]]
# An entry's name and key, whether it is a put, and where its value is.
_Change = tuple[bytes, bytes, bool, mmap.mmap | bytes, int, int]


_NAME = struct.Struct(">qcq")
_COMPACTION_MARKS = (b"scheduledCompactRev", b"finishedCompactRev")
_AUTH_BUCKETS = frozenset({b"auth", b"authUsers", b"authRoles"})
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
class WrittenDatabase:
    """What etcd must report for the new file, and the leases without a known TTL."""

    compact_revision: int
    keys: int
    hash_kv: int
    unknown: UnknownLeases


def write_database_at(  # noqa: PLR0913 (independent inputs, three of them optional)
    source: mmap.mmap,
    target: IO[bytes],
    revision: int,
    pace: Callable[[], None],
    changes: Changes = lambda _: (),
    find_ttls: FindTtls = lambda _: {},
    *,
    users: Mapping[bytes, list[Entry]] | None = None,
) -> WrittenDatabase:
    """Write the database at `revision`, which the source or its `changes` must have.

    `users`, from `read_users`, replace the source's. `pace` is called often and may
    raise. Raises CompactedError or DamagedDatabaseError.
    """
    history = _History(source, revision, pace, changes)
    history.compact(max(revision - 1, history.first))
    database, buckets, settings = history.database, history.buckets, history.settings
    if history.compacted:
        mark = history.compacted.to_bytes(8) + b"_" + bytes(8)
        settings |= dict.fromkeys(_COMPACTION_MARKS, mark)
    writer = DatabaseWriter(target, history.page_size)
    writer.add_bucket(b"key", history.select())
    # etcd never expires a key whose lease it does not know.
    ttls = history.find_added_leases(find_ttls)
    added = (_lease(one, ttl) for one, ttl in ttls.items())
    replaced = {
        b"meta": sorted(settings.items()),
        b"lease": sorted([*_read_bucket(database, buckets[b"lease"]), *added]),
        b"alarm": [],  # they are about other data
        **(users or {}),
    }
    for name in sorted(buckets.keys() - {b"key"}):
        entries = replaced.get(name, _read_bucket(database, buckets[name]))
        writer.add_bucket(name, entries)
    writer.finish()
    return WrittenDatabase(
        compact_revision=history.compacted,
        keys=history.keys,
        hash_kv=history.hash_kv,
        unknown=history.count_unknown(ttls),
    )


def count_contents(
    source: mmap.mmap,
    revision: int,
    pace: Callable[[], None],
    changes: Changes,
    find_ttls: FindTtls,
) -> tuple[int, UnknownLeases]:
    """Return the `keys` and `unknown` of `write_database_at`, but write no file."""
    history = _History(source, revision, pace, changes)
    history.compact(revision)
    for _entry in history.select():
        pass
    return history.keys, history.count_unknown(history.find_added_leases(find_ttls))


def read_lease_ttls(source: mmap.mmap) -> dict[int, int]:
    """Return the TTL of each lease in a database."""
    from clusters.etcd.compat import etcdrpc

    database, _ = _open(source)
    entries = _read_bucket(database, database.buckets()[b"lease"])
    # This request has the two integer fields of a stored lease, with swapped names.
    leases = (etcdrpc.LeaseGrantRequest.FromString(value) for _, value in entries)
    return {lease.TTL: lease.ID for lease in leases}


def read_users(source: mmap.mmap) -> dict[bytes, list[Entry]]:
    """Return the buckets with the users, the roles and the state of authentication."""
    database, _ = _open(source)
    buckets = database.buckets()
    names = buckets.keys() & _AUTH_BUCKETS
    return {name: list(_read_bucket(database, buckets[name])) for name in names}


def read_auth_revision(source: mmap.mmap) -> int:
    return int.from_bytes(
        dict(read_users(source).get(b"auth", ())).get(b"authRevision", b"")
    )


def has_changes(
    source: mmap.mmap, revision: int, events: Iterable[Any], pace: Callable[[], None]
) -> bool:
    """Return whether a revision of the file consists of these watch events.

    etcd compacts only committed revisions, so one that is compacted counts as equal.
    """
    expected = [(event.kv.key, None if event.type else event.kv) for event in events]
    return read_changes(source, revision, pace) in (None, expected)


def read_changes(
    source: mmap.mmap,
    revision: int,
    pace: Callable[[], None],
    *,
    allow_partial: bool = False,
) -> list[tuple[bytes, Any]] | None:
    """Return a revision's keys, each with its KeyValue or with None for a delete.

    Returns None if it is compacted. A compaction at exactly this revision can leave a
    part of it, which `allow_partial` accepts.
    """
    from clusters.etcd.compat import etcdrpc

    try:
        history = _History(source, revision, pace, lambda _: ())
    except CompactedError:
        return None
    if history.first == revision and not allow_partial:
        return None
    prefix = revision.to_bytes(8)
    return [
        (key, etcdrpc.KeyValue.FromString(data[start:end]) if is_put else None)
        for name, key, is_put, data, start, end in history.read()
        if name.startswith(prefix)
    ]


def compute_hash(
    source: mmap.mmap,
    revision: int,
    compacted: int,
    pace: Callable[[], None],
    changes: Changes,
) -> int:
    """Return the HashKV at `revision` of a member that was compacted at `compacted`."""
    history = _History(source, revision, pace, changes)
    history.compact(compacted)
    for _entry in history.select():
        pass
    return int(history.hash_kv)


def find_key(
    source: mmap.mmap, key: bytes, revision: int, changes: Changes
) -> KeyValue | None:
    """Return the key as it was at a revision, if it existed."""
    from clusters.etcd.compat import etcdrpc
    from clusters.etcd.keyspace.values import to_value

    history, found = _History(source, revision, lambda: None, changes), b""
    for _, own_key, is_put, data, start, end in history.read():
        if own_key == key:
            found = data[start:end] if is_put else b""
    kv = etcdrpc.KeyValue.FromString(found)
    return to_value(kv, revision, kv.value) if found else None


def iter_history(
    source: mmap.mmap, since: int, until: int, changes: Changes
) -> Iterator[_Change]:
    """Return the entries up to `until`. Raise CompactedError if they lack `since`."""
    history = _History(source, until, lambda: None, changes)
    history.compact(since)
    return history.read()


class _History:
    """The `key` bucket and later changes up to a revision.

    Call `compact`, then read `select` to its end for the totals.
    """

    def __init__(
        self,
        source: mmap.mmap,
        revision: int,
        pace: Callable[[], None],
        changes: Changes,
    ) -> None:
        self.database, self.page_size = _open(source)
        self.buckets = self.database.buckets()
        self.settings = dict(_read_bucket(self.database, self.buckets[b"meta"]))
        marks = (self.settings.pop(name, b"")[:8] for name in _COMPACTION_MARKS)
        self.first = self.compacted = max(map(int.from_bytes, marks))
        if revision < self.first:
            raise CompactedError(self.first)
        self._revision, self._pace, self._changes = revision, pace, changes
        self.keys, self.hash_kv = 0, google_crc32c.value(b"key")
        self.leases = Counter[int]()  # the numbers of their keys
        self.ttls: dict[int, int] = {}

    def compact(self, revision: int) -> None:
        if revision < self.first:
            raise CompactedError(self.first)
        self.compacted = revision

    def select(self) -> Iterator[Entry]:
        """Yield the entries that a compaction would leave."""
        from google.protobuf.message import DecodeError

        from clusters.etcd.compat import etcdrpc

        # An entry's name begins with its revision, so this compares as a bound.
        uncompacted = (self.compacted + 1).to_bytes(8)
        flags, has_live = self._mark_entries(uncompacted)
        for (name, _, _, data, start, end), flag in zip(
            self.read(), flags, strict=True
        ):
            is_uncompacted = name >= uncompacted
            if not (flag or is_uncompacted):
                continue
            value = data[start:end]
            # Of the compacted entries, etcd hashes the live ones, or all if none is.
            if is_uncompacted or flag & _IS_LIVE or not has_live:
                self.hash_kv = google_crc32c.extend(self.hash_kv, name + value)
            try:
                if flag & _IS_LIVE and (
                    lease := etcdrpc.KeyValue.FromString(value).lease
                ):
                    self.leases[lease] += 1
            except DecodeError as error:
                raise DamagedDatabaseError from error
            yield name, value

    def find_added_leases(self, find_ttls: FindTtls) -> dict[int, int]:
        """Return the used leases that the file lacks, each with its TTL or 0."""
        stored = _read_bucket(self.database, self.buckets[b"lease"])
        ids = {int.from_bytes(name, signed=True) for name, _ in stored}
        added = self.leases.keys() - ids
        ttls = {**find_ttls(added - self.ttls.keys()), **self.ttls}
        return {one: ttls.get(one, 0) for one in added}

    def count_unknown(self, ttls: Mapping[int, int]) -> UnknownLeases:
        keys = [self.leases[one] for one, ttl in ttls.items() if not ttl]
        return UnknownLeases(len(keys), sum(keys))

    def _mark_entries(self, uncompacted: bytes) -> tuple[bytearray, bool]:
        """Return each entry's flags, and whether any is live.

        A temporary database without a name on disk sorts the keys in bounded memory.
        """
        # `--bump-revision` writes an entry without a value, which etcd reads as a put.
        rows = (
            (key, name < uncompacted, number << 1 | (is_put or start == end))
            for number, (name, key, is_put, _, start, end) in enumerate(self.read())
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

    def read(self) -> Iterator[_Change]:
        """Yield the file's entries, then the changes that it does not have yet."""
        after, data, name = (self._revision + 1).to_bytes(8), self.database.data, b""
        entries = iter_revisions(self.database, self.buckets[b"key"])
        for name, key, is_put, start, end in self._paced(entries):
            if name >= after:
                return
            yield name, key, is_put, data, start, end
        stored = max(int.from_bytes(name[:8]), self.first)
        # Read to the end, where the last file's checksum is verified.
        for _, position, event in self._paced(self._changes(self.ttls)):
            kv = event.kv
            if stored < (revision := kv.mod_revision) <= self._revision:
                name, is_put = _NAME.pack(revision, b"_", position), not event.type
                if not is_put:  # etcd stores a delete with only its key
                    name, kv = name + b"t", type(kv)(key=kv.key)
                value = kv.SerializeToString()
                yield name, kv.key, is_put, value, 0, len(value)

    def _paced[T](self, items: Iterable[T]) -> Iterator[T]:
        """Call `pace` between batches, at no cost for each item."""
        remaining = iter(items)

        def batches() -> Iterator[Iterable[T]]:
            for first in remaining:
                self._pace()
                yield from ((first,), islice(remaining, _PACE_ENTRIES))

        return chain.from_iterable(batches())


def _open(source: mmap.mmap) -> tuple[Database, int]:
    """Return the database and its page size."""
    meta = newest_meta(source)
    if meta is None or len(source) < meta.size:
        raise DamagedDatabaseError
    database = Database(source, meta)
    if not database.buckets().keys() >= {b"key", b"meta", b"lease"}:
        raise DamagedDatabaseError
    return database, meta.page_size


def _read_bucket(database: Database, bucket: int) -> Iterator[Entry]:
    for leaf in database.leaves(bucket):
        for key, start, end in database.entries(leaf):
            yield key, database.data[start:end]


def _lease(lease_id: int, ttl: int) -> Entry:
    """Return the entry of a lease: protobuf fields 1 and 2 are its ID and TTL."""
    unsigned = lease_id & _UINT64
    message = b"\x08" + _varint(unsigned) + b"\x10" + _varint(ttl or DEFAULT_LEASE_TTL)
    return unsigned.to_bytes(8), message


def _varint(number: int) -> bytes:
    rest, low = divmod(number, _VARINT_MORE)
    return bytes([low | _VARINT_MORE]) + _varint(rest) if rest else bytes([low])
