"""Compare the histories of two databases in a bounded amount of memory.

One pass over each database writes a hash of every key and of its KeyValue to a
temporary file, in parts by the key's hash. The parts are then compared one at a time.
The hashes have 64 bits and a random seed, which lasts as long as the process.
"""

import os
import re
from array import array
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from typing import IO, NamedTuple

from clusters.backups.bbolt import DamagedDatabaseError, Database
from clusters.backups.contents import iter_revisions, read_length_prefixed
from clusters.core.keyspace.encoding import key_to_text
from clusters.core.protobuf import decode_varint
from clusters.core.repair.copies import Relation

_PARTS = 256
_REVISIONS_PER_CHUNK = 100_000
_EXAMPLES, _EXAMPLE_BYTES = 3, 60
_NUMBER = rb"[\x80-\xff]{0,9}[\0-\x7f]"
# The create revision and the version, which follow the key of a KeyValue
_NUMBERS = re.compile(rb"\x10(%s)\x18%s\x20(%s)" % ((_NUMBER,) * 3))

# By the hash of a key: the hash of its KeyValue or 0 if it is deleted, or its offset
_Table = dict[int, int]


class _Chunk(NamedTuple):
    """Consecutive revisions from `first` on, and the offsets of their parts."""

    first: int
    offsets: "array[int]"


class KeyHistory:
    """The keys of one database. `scan` raises DamagedDatabaseError or OSError.

    `compacted` is the oldest revision whose state it still has.
    """

    def __init__(
        self, file: int, revision: int, compacted: int, spill: IO[bytes]
    ) -> None:
        self.revision, self.compacted = revision, compacted
        self._file, self._spill = file, spill
        self._chunks: list[_Chunk] = []

    def scan(
        self, database: Database, cuts: Iterable[int], progress: Callable[[float], None]
    ) -> None:
        """Index the keys, so that their state can be read at each of the `cuts`."""
        data, limits = database.data, [(cut + 1).to_bytes(8) for cut in sorted(cuts)]
        digests: list[_Table] = [{} for _ in range(_PARTS)]
        places: list[_Table] = [{} for _ in range(_PARTS)]
        first, room, limit = 0, 0, b""
        for revision, key, is_put, start, end in iter_revisions(
            database, database.buckets()[b"key"]
        ):
            if not room or revision >= limit:
                self._write(first, digests, places)
                first, room = int.from_bytes(revision[:8]), _REVISIONS_PER_CHUNK
                limit = next((one for one in limits if one > revision), b"\xff")
                progress(min(database.bytes_walked / len(data), 1))
            room -= 1
            if key:
                name = hash(key)
                part = name % _PARTS
                digests[part][name] = hash(data[start:end]) if is_put else 0
                places[part][name] = start
        self._write(first, digests, places)

    def count_keys(self) -> int:
        return sum(len(_live(self.read(part))) for part in range(_PARTS))

    def read(self, part: int, after: int = 0, until: int | None = None) -> _Table:
        """Return the last change of each key of a part, between two cuts."""
        last = self.revision if until is None else until
        chunks = (one for one in self._chunks if after < one.first <= last)
        return self._merge(chunks, part, 1)

    def read_places(self, part: int) -> _Table:
        return self._merge(self._chunks, part, 2)

    def read_key(self, place: int) -> str:
        head = os.pread(self._file, _EXAMPLE_BYTES + 6, place)
        start, end = read_length_prefixed(head, 1)
        shown = min(end, start + _EXAMPLE_BYTES)
        return key_to_text(head[start:shown]) + "…" * (shown < end)

    def read_creation(self, place: int) -> tuple[int, int]:
        """Return the create revision and the version of a put."""
        _, end = read_length_prefixed(os.pread(self._file, 6, place), 1)
        if found := _NUMBERS.match(os.pread(self._file, 33, place + end)):
            return decode_varint(found[1]), decode_varint(found[2])
        raise DamagedDatabaseError

    def _write(self, first: int, digests: list[_Table], places: list[_Table]) -> None:
        offsets = array("q", [self._spill.tell()])
        for names, starts in zip(digests, places, strict=True):
            self._spill.write(array("q", [*names, *names.values(), *starts.values()]))
            offsets.append(offsets[-1] + 3 * offsets.itemsize * len(names))
            names.clear()
            starts.clear()
        self._spill.flush()
        self._chunks.append(_Chunk(first, offsets))

    def _merge(self, chunks: Iterable[_Chunk], part: int, column: int) -> _Table:
        table: _Table = {}
        for chunk in chunks:
            start, end = chunk.offsets[part : part + 2]
            if start < end:
                numbers = array("q", os.pread(self._spill.fileno(), end - start, start))
                count = len(numbers) // 3
                values = numbers[column * count : (column + 1) * count]
                table.update(zip(numbers[:count], values, strict=True))
        return table


@dataclass(kw_only=True, slots=True)
class KeyDifference:
    """The counts of `Difference`, and some of the keys that they count."""

    relation: Relation
    only_newer: int = 0
    only_older: int = 0
    differing: int = 0
    unconfirmed: int = 0
    newer_keys: list[str] = field(default_factory=list)
    older_keys: list[str] = field(default_factory=list)
    differing_keys: list[str] = field(default_factory=list)


def compare_histories(
    newer: KeyHistory, older: KeyHistory, *, trusts_rewrites: bool
) -> KeyDifference:
    """Compare the last state of `older` with that of `newer` at the same revision.

    Without `trusts_rewrites`, as after a restore, a later write of a key does not show
    that `newer` ever had the older one.
    """
    is_hidden = newer.compacted > older.revision > 1
    relation = Relation.EQUAL if newer.revision == older.revision else Relation.CONTAINS
    found = KeyDifference(relation=Relation.CANNOT_TELL if is_hidden else relation)
    for part in range(_PARTS):
        old, then = _live(older.read(part)), newer.read(part, until=older.revision)
        later = newer.read(part, after=older.revision)
        now = _live(then | later)
        if now != old:
            _count(found, part, (newer, now), (older, old))
        if found.relation is Relation.DIVERGED:
            continue
        if not is_hidden:
            is_contradicted = _live(then) != old
        else:  # what a compaction has kept of that time was current then
            is_contradicted = any(old.get(k, 0) != v for k, v in then.items()) or any(
                _iter_contradictions(newer, older, part, _live(later), old)
            )
            missing = old.keys() - then.keys()
            found.unconfirmed += len(
                missing - later.keys() if trusts_rewrites else missing
            )
        if is_contradicted:
            found.relation, found.unconfirmed = Relation.DIVERGED, 0
    return found


def _live(table: _Table) -> _Table:
    return {k: v for k, v in table.items() if v} if 0 in table.values() else table


def _count(found: KeyDifference, part: int, *sides: tuple[KeyHistory, _Table]) -> None:
    (_, now), (_, old) = sides
    only = (now.keys() - old.keys(), old.keys() - now.keys())
    found.only_newer += len(only[0])
    found.only_older += len(only[1])
    differing = {name for name, _ in now.items() - old.items()} - only[0]
    found.differing += len(differing)
    for (history, _), names, keys in (
        (sides[0], only[0], found.newer_keys),
        (sides[1], only[1], found.older_keys),
        (sides[1], differing, found.differing_keys),
    ):
        if names and len(keys) < _EXAMPLES:
            places = history.read_places(part)
            some = [*names][: _EXAMPLES - len(keys)]
            keys.extend(history.read_key(places[name]) for name in some)


def _iter_contradictions(
    newer: KeyHistory, older: KeyHistory, part: int, later: _Table, old: _Table
) -> Iterator[bool]:
    """A key that existed in the older state must have an earlier version there."""
    if not later:
        return
    new_places, old_places = newer.read_places(part), older.read_places(part)
    for name in later:
        created, version = newer.read_creation(new_places[name])
        if created <= older.revision:
            before = older.read_creation(old_places[name]) if name in old else (0, 0)
            yield before[0] != created or before[1] >= version
