"""Reading the end of a member's write-ahead log (WAL), and committing a copy.

etcd syncs each entry before it acknowledges it, but writes the commit index lazily.
`--force-new-cluster` discards entries above that index, so it loses the last
acknowledged writes of a killed member. A newly elected leader would commit them;
`commit_all` does the same.

Format: https://github.com/etcd-io/etcd, `server/storage/wal`; the same in 3.4 to 3.7.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import IO, NamedTuple

import google_crc32c

# SEQUENCE-FIRST_INDEX.wal, so the names sort by age.
SEGMENT = re.compile(r"[0-9a-f]{16}-([0-9a-f]{16})\.wal")

_ENTRY, _STATE, _CRC, _SNAPSHOT = 2, 3, 4, 5
_HEADER_BYTES = 8
_SECTOR_BYTES = 512
_MAX_RECORD_BYTES = 256 * 1024**2
_VARINT, _BYTES = 0, 2
_HIGH_BIT = 0x80


class DamagedLogError(Exception):
    """A record is invalid, and an interrupted write does not explain it."""


class Position(NamedTuple):
    """The last entry of a log. Raft elects the member with the greatest one."""

    term: int
    entry: int


@dataclass(slots=True)
class _Tail:
    """The state after the last complete record of a segment."""

    position: Position
    term: int = 0
    vote: int = 0
    commit: int = 0
    offset: int = 0
    crc: int = 0


def last_position(name: str, segment: IO[bytes]) -> Position:
    """Return the position of the log's last entry, given its newest segment."""
    return _read(name, segment).position


def commit_all(name: str, segment: IO[bytes]) -> None:
    """Mark every entry as committed. Only for a copy of a log's newest segment."""
    tail = _read(name, segment)
    state = _encode(
        max(tail.term, tail.position.term),
        tail.vote,
        max(tail.commit, tail.position.entry),
    )
    record = _encode(_STATE, google_crc32c.extend(tail.crc, state), state)
    padding = -len(record) % _HEADER_BYTES
    header = len(record).to_bytes(7, "little") + bytes(
        [padding and _HIGH_BIT | padding]
    )
    segment.seek(tail.offset)
    segment.write(header + record + bytes(padding))
    segment.truncate()
    segment.flush()


def _read(name: str, segment: IO[bytes]) -> _Tail:
    match = SEGMENT.fullmatch(name)
    if match is None:
        raise DamagedLogError
    tail = _Tail(Position(0, max(int(match[1], 16) - 1, 0)))
    for record, end in _frames(segment):
        try:
            _apply(tail, record)
        except (DamagedLogError, IndexError) as error:
            if not _is_torn(record, tail.offset + _HEADER_BYTES):
                raise DamagedLogError from error
            break
        tail.offset = end
    if not tail.offset:
        raise DamagedLogError
    return tail


def _frames(segment: IO[bytes]) -> Iterator[tuple[bytes, int]]:
    """Yield each record and its end offset, up to the preallocated zeros."""
    offset = segment.seek(0)
    while len(header := segment.read(_HEADER_BYTES)) == _HEADER_BYTES and any(header):
        size, padding = int.from_bytes(header[:7], "little"), header[7] & 7
        if size > _MAX_RECORD_BYTES:
            raise DamagedLogError
        frame = segment.read(size + padding)
        if len(frame) < size + padding:
            return
        offset += _HEADER_BYTES + len(frame)
        yield frame[:size], offset


def _apply(tail: _Tail, record: bytes) -> None:
    numbers, data = _decode(record)
    kind, crc = numbers.get(1, 0), numbers.get(2, 0)
    if kind != _CRC and (not kind or google_crc32c.extend(tail.crc, data) != crc):
        raise DamagedLogError
    tail.crc = crc
    fields, _ = _decode(data)
    first, second, third = fields.get(1, 0), fields.get(2, 0), fields.get(3, 0)
    if kind == _ENTRY:  # a later record overwrites entries from its index on
        tail.position = Position(term=second, entry=third)
    elif kind == _SNAPSHOT:
        tail.position = max(tail.position, Position(term=second, entry=first))
    elif kind == _STATE:
        tail.term, tail.vote, tail.commit = first, second, third
        if tail.position.entry and not tail.position.term:
            # The last entry is in the previous segment.
            tail.position = Position(tail.term, tail.position.entry)


def _is_torn(record: bytes, offset: int) -> bool:
    """Detect an interrupted write as etcd does: a disk sector of only zeros."""
    starts = range(-(offset % _SECTOR_BYTES), len(record), _SECTOR_BYTES)
    return any(not any(record[max(at, 0) : at + _SECTOR_BYTES]) for at in starts)


def _decode(message: bytes) -> tuple[dict[int, int], bytes]:
    """Return the integer fields of a protobuf message and its only bytes field."""
    numbers, data, at = {}, b"", 0
    while at < len(message):
        tag = message[at]
        value, at = _read_varint(message, at + 1)
        if tag >> 3 and tag & 7 == _VARINT:
            numbers[tag >> 3] = value
        elif tag & 7 == _BYTES:
            data, at = message[at : at + value], at + value
        else:
            raise DamagedLogError
    return numbers, data


def _read_varint(message: bytes, at: int) -> tuple[int, int]:
    value = 0
    for shift in range(0, 70, 7):
        byte, at = message[at], at + 1
        value |= (byte & ~_HIGH_BIT) << shift
        if byte < _HIGH_BIT:
            return value, at
    raise DamagedLogError


def _encode(*fields: int | bytes) -> bytes:
    """Encode a protobuf message whose fields are numbered from 1."""
    return b"".join(
        bytes([number << 3 | _VARINT]) + _varint(value)
        if isinstance(value, int)
        else bytes([number << 3 | _BYTES]) + _varint(len(value)) + value
        for number, value in enumerate(fields, 1)
    )


def _varint(value: int) -> bytes:
    rest, low = divmod(value, _HIGH_BIT)
    return bytes([low | _HIGH_BIT]) + _varint(rest) if rest else bytes([low])
