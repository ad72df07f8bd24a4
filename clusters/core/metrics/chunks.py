"""The stored form of a member's points: compressed chunks of consecutive slots."""

import math
import struct
import zlib
from collections.abc import Collection, Iterator, Sequence
from io import BytesIO
from typing import NamedTuple

from clusters.core.health.space import Resolution
from clusters.core.metrics.downsampling import Point, Points
from clusters.core.metrics.series import Series

SLOTS_PER_CHUNK = 48


class _Column(NamedTuple):
    """A struct format, of which the `width` most significant bytes are stored."""

    code: str
    width: int


# A size is a multiple of the page size, and thus exact up to 64 GiB.
_SINGLE = _Column("f", 4)
# Four significant digits, and whole numbers up to 65,536
_SHORT = _Column("f", 3)
# Three significant digits
_HALF = _Column("e", 2)
_MAX_HALF = 65_504.0

# The order and the formats are stored data. A missing value is NaN. The first column
# has the points' seconds.
_COLUMNS: dict[Series | None, _Column] = {
    None: _SHORT,
    Series.SIZE: _SINGLE,
    Series.IN_USE: _SINGLE,
    Series.QUOTA: _Column("d", 6),  # exact up to 128 GiB
    Series.MEMORY: _SINGLE,
    Series.FSYNC: _HALF,
    Series.COMMIT: _HALF,
    Series.PEER_ROUND_TRIP: _HALF,
    Series.REQUESTS: _SHORT,
    Series.FAILED_PROPOSALS: _SHORT,
    Series.LEADER_CHANGES: _SHORT,
    Series.KEYS: _SINGLE,
    Series.WATCHERS: _SHORT,
    Series.SLOW_WATCHERS: _SHORT,
    Series.READS: _SHORT,
    Series.WRITES: _SHORT,
    Series.RECEIVED: _SHORT,
    Series.SENT: _SHORT,
    Series.REQUEST_LATENCY: _HALF,
    Series.LEASES: _SINGLE,
}
# No zlib stream begins with it, which is how a chunk of the first format is told apart.
_VERSION = b"\x02"
# That format has the first eleven columns, as whole little-endian numbers.
_FIRST_FORMAT = "fddddffffff"
_EMPTY = Point(math.nan, {})


def chunk_seconds(resolution: Resolution) -> int:
    return SLOTS_PER_CHUNK * resolution.every


def chunk_start(moment: float, resolution: Resolution) -> int:
    """Return the start of the chunk that contains `moment`."""
    seconds = chunk_seconds(resolution)
    return int(moment // seconds) * seconds


def encode(points: Points, start: int, resolution: Resolution) -> bytes:
    """Return the chunk that begins at `start`; other points are left out."""
    rows = [points.get(slot, _EMPTY) for slot in _slots(start, resolution)]
    parts = []
    for series, (code, width) in _COLUMNS.items():
        numbers = [
            row.values.get(series, math.nan) if series else row.seconds for row in rows
        ]
        if code == _HALF.code:
            numbers = [min(n, _MAX_HALF) for n in numbers]
        packed = struct.pack(f">{SLOTS_PER_CHUNK}{code}", *numbers)
        # The first bytes of all numbers, then the second: this compresses better.
        parts += [packed[byte :: struct.calcsize(code)] for byte in range(width)]
    return _VERSION + zlib.compress(b"".join(parts))


def decode(
    data: bytes,
    start: int,
    resolution: Resolution,
    wanted: Collection[Series] = frozenset(Series),
) -> Points:
    """Return a chunk's points, with the values of the `wanted` series."""
    unpack = _unpack if data.startswith(_VERSION) else _unpack_first_format
    seconds, *rest = unpack(data)
    named = zip(filter(None, _COLUMNS), rest, strict=False)
    columns = [(series, numbers) for series, numbers in named if series in wanted]
    return {
        slot: Point(
            seconds[index],
            {s: v for s, numbers in columns if not math.isnan(v := numbers[index])},
        )
        for index, slot in enumerate(_slots(start, resolution))
        if not math.isnan(seconds[index])
    }


def _unpack(data: bytes) -> Iterator[Sequence[float]]:
    columns = zlib.decompress(data.removeprefix(_VERSION))
    stream = BytesIO(columns)
    for code, width in _COLUMNS.values():
        if stream.tell() == len(columns):  # an earlier release had fewer
            return
        size = struct.calcsize(code)
        packed = bytearray(SLOTS_PER_CHUNK * size)
        for byte in range(width):
            packed[byte::size] = stream.read(SLOTS_PER_CHUNK)
        yield struct.unpack(f">{SLOTS_PER_CHUNK}{code}", packed)


def _unpack_first_format(data: bytes) -> Iterator[Sequence[float]]:
    stream = BytesIO(zlib.decompress(data))
    for code in _FIRST_FORMAT:
        column = struct.Struct(f"<{SLOTS_PER_CHUNK}{code}")
        yield column.unpack(stream.read(column.size))


def _slots(start: int, resolution: Resolution) -> range:
    return range(start, start + chunk_seconds(resolution), resolution.every)
