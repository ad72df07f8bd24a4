"""Rank prefixes by the writes of a short period."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import asdict
from typing import Any, NamedTuple, Self

from clusters.core.analysis.prefixes import rank_prefixes
from clusters.core.analysis.results import RowKind, WriteRow

SAMPLE_SECONDS = 5.0
# Health checks share the interpreter lock with the ranking of this many.
MAX_WRITES = 50_000


class Write(NamedTuple):
    """A put or a delete, when it arrived, and the size of its key and value."""

    at: float
    key: bytes
    size: int
    is_delete: bool
    is_new: bool

    @classmethod
    def from_event(cls, at: float, event: Any) -> Self:
        kv = event.kv
        key = kv.key
        return cls(at, key, len(key) + len(kv.value), bool(event.type), kv.version == 1)


def rank_writes(writes: Sequence[Write], seconds: float) -> tuple[WriteRow, ...]:
    """Return the rows in the order of their bytes, and last that of the other keys.

    A prefix is chosen by its share of the bytes plus its share of the writes, so that
    large values do not hide many small writes.
    """
    if not writes:
        return ()
    mean_size = sum(write.size for write in writes) // len(writes)
    weights: dict[bytes, list[int]] = defaultdict(lambda: [0] * 5)
    for write in writes:
        sums = weights[write.key]
        sums[0] += write.size + mean_size
        sums[1] += 1
        sums[2] += write.size
        sums[3] += write.is_delete
        sums[4] += write.is_new
    rows = [
        WriteRow(
            **asdict(row),
            writes_per_second=round(count / seconds, 2),
            bytes_per_second=round(size / seconds, 2),
            deletes_per_second=round(deletes / seconds, 2),
            new_keys_per_second=round(new / seconds, 2),
        )
        for row, (_, count, size, deletes, new) in rank_prefixes(dict(weights))
    ]
    rows.sort(key=lambda row: (row.kind == RowKind.OTHER_KEYS, -row.bytes_per_second))
    return tuple(rows)
