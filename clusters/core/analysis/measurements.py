"""The sizes and rates that follow from an analysis' snapshot and writes."""

import math
from dataclasses import dataclass, replace

from clusters.core.advice.forecast import MIN_NEW_SHARE, Forecast, forecast_space
from clusters.core.advice.space_facts import SpaceEvidence, SpaceFacts
from clusters.core.analysis.results import AnalysisResult, HistoryRow, RowKind, WriteRow
from clusters.core.health.growth import HORIZON, HOUR
from clusters.core.health.write_blockers import is_full

# bbolt's page, the part of it that etcd fills, and what it stores with each revision.
_PAGE, _PAGE_FILL, _REVISION_OVERHEAD = 4096, 0.9, 56
_COMMIT_SECONDS = 0.1
# A snapshot describes a database that differs by at most this share plus these bytes.
_MAX_DRIFT, _MAX_DRIFT_BYTES = 0.25, 256 * 1024
_FEW_KEYS = 100
_SAME_RUN_SECONDS = 30


@dataclass(frozen=True, kw_only=True, slots=True)
class Load:
    """An analysis' rows of keys, and the cluster's `facts` with their evidence.

    A stale snapshot counts as none.
    """

    facts: SpaceFacts
    forecast: Forecast
    has_snapshot: bool
    history: tuple[HistoryRow, ...]
    writes: tuple[WriteRow, ...]

    @property
    def is_short(self) -> bool:
        return self.facts.is_nearly_full or self.forecast.seconds <= HORIZON


def get_load(result: AnalysisResult, facts: SpaceFacts) -> Load:
    writes = tuple(row for row in result.writes if row.writes_per_second > 0)
    rate, new = sum(map(stored_rate, writes)), sum(map(new_key_rate, writes))
    has_snapshot = not _is_stale(result, rate)
    kinds = {RowKind.PREFIX, RowKind.KEY, RowKind.OTHER_KEYS} if has_snapshot else ()
    rows = tuple(row for row in result.history if row.kind in kinds and row.bytes)
    old, stored = sum(r.old_bytes for r in rows), sum(r.current_bytes for r in rows)
    gaining = filter(new_key_rate, writes)
    keys = sum(row.new_keys_per_second - row.deletes_per_second for row in gaining)
    current = min(2 * stored, max(facts.in_use - old, stored))
    evidence = SpaceEvidence(
        current_bytes=current if rows else None,
        # More than is in use shows that a compaction has followed the snapshot.
        old_bytes=old if old <= (facts.in_use or math.inf) else 0,
        rate=rate,
        new_key_rate=new,
        new_key_size=new / keys if keys else 0,
    )
    facts = replace(facts, analysis=evidence)
    return Load(
        facts=facts,
        forecast=forecast_space(facts),
        has_snapshot=has_snapshot,
        history=rows,
        writes=writes,
    )


def stored_rate(row: WriteRow) -> float:
    """Return the bytes of pages that the writes take each second.

    A leaf of bbolt has at least two entries, and takes whole pages. A split moves at
    least three to the next leaf, so commits with few writes leave pages emptier.
    """
    entry = row.bytes_per_second / row.writes_per_second + _REVISION_OVERHEAD
    at_split = _PAGE // entry + math.ceil(row.writes_per_second * _COMMIT_SECONDS)
    entries = max(2, min(_PAGE * _PAGE_FILL // entry, at_split - 3))
    return row.writes_per_second / entries * math.ceil(entries * entry / _PAGE) * _PAGE


def new_key_rate(row: WriteRow) -> float:
    """Return the part of `stored_rate` that is new keys, which no compaction drops."""
    gained = row.new_keys_per_second - row.deletes_per_second
    if row.kind == RowKind.KEY or gained < MIN_NEW_SHARE * row.writes_per_second:
        return 0
    return stored_rate(row) * gained / (row.writes_per_second - row.deletes_per_second)


def _is_stale(result: AnalysisResult, rate: float) -> bool:
    """Return whether the database has changed too much since the snapshot.

    Compaction holds a size steady, so the writes since an old snapshot count too.
    """
    snapshot, period = result.snapshot, result.write_period
    if snapshot is None or not result.size:
        return snapshot is None
    free = sum(row.bytes for row in result.history if row.kind == RowKind.FREE_PAGES)
    age = period.ended_at - snapshot.taken_at if period else 0
    is_same_run = period and abs(age) <= _SAME_RUN_SECONDS
    has_room = not (result.quota and is_full(result.size, result.quota))
    if is_same_run and has_room and (result.in_use or 0) >= snapshot.size - free:
        return False  # a small database outgrows even a new snapshot
    keys = sum(row.keys for row in result.history)
    if result.keys is not None and keys - result.keys > _MAX_DRIFT * keys + _FEW_KEYS:
        return True  # deleting keys does not shrink the file
    drift = max(
        abs(result.size - snapshot.size),
        abs(result.in_use - snapshot.size + free) if result.in_use else 0,
        rate * age if age > HOUR else 0,
    )
    return drift > _MAX_DRIFT * result.size + _MAX_DRIFT_BYTES
