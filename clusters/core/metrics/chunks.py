"""The stored form of a member's points: compressed chunks of consecutive slots."""

import math
import struct
import zlib

from clusters.core.health.space import Resolution
from clusters.core.metrics.downsampling import Point, Points
from clusters.core.metrics.series import Series

SLOTS_PER_CHUNK = 48

# The order and the struct formats are stored data. A missing value is NaN.
_SERIES = {
    Series.SIZE: "d",
    Series.IN_USE: "d",
    Series.QUOTA: "d",
    Series.MEMORY: "d",
    Series.FSYNC: "f",
    Series.COMMIT: "f",
    Series.PEER_ROUND_TRIP: "f",
    Series.REQUESTS: "f",
    Series.FAILED_PROPOSALS: "f",
    Series.LEADER_CHANGES: "f",
}
# Column by column, which compresses better. The first has the points' seconds.
_LAYOUT = struct.Struct(
    "<" + "".join(f"{SLOTS_PER_CHUNK}{code}" for code in ("f", *_SERIES.values()))
)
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
    numbers = [row.seconds for row in rows]
    numbers += [row.values.get(series, math.nan) for series in _SERIES for row in rows]
    return zlib.compress(_LAYOUT.pack(*numbers))


def decode(data: bytes, start: int, resolution: Resolution) -> Points:
    numbers = _LAYOUT.unpack(zlib.decompress(data))
    points = {}
    for index, slot in enumerate(_slots(start, resolution)):
        if not math.isnan(seconds := numbers[index]):
            row = numbers[index + SLOTS_PER_CHUNK :: SLOTS_PER_CHUNK]
            pairs = zip(_SERIES, row, strict=True)
            points[slot] = Point(seconds, {s: v for s, v in pairs if not math.isnan(v)})
    return points


def _slots(start: int, resolution: Resolution) -> range:
    return range(start, start + chunk_seconds(resolution), resolution.every)
