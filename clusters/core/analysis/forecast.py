"""How fast the writes of an analysis fill the database, and when it is full."""

import math
from dataclasses import dataclass

from clusters.core.analysis.results import AnalysisResult, HistoryRow, RowKind, WriteRow
from clusters.core.etcd.auto_compaction import kept_seconds
from clusters.core.health.alarms import NEARLY_FULL
from clusters.core.health.write_blockers import is_full
from clusters.core.spec import ClusterSpec

HOUR = 3600
_HORIZON = 30 * 24 * HOUR
# kube-apiserver compacts every 5 minutes, to the revision of its previous run.
_KUBERNETES_KEEPS = 600
# Other programs also write under /registry/, as in /registry/services/.
_KUBERNETES_RESOURCES = (
    *("configmaps", "pods", "masterleases", "clusterroles", "serviceaccounts"),
    *("deployments", "replicasets", "apiservices.apiregistration.k8s.io", "events"),
)
# bbolt's page, the part of it that etcd fills, and what it stores with each revision.
_PAGE, _PAGE_FILL, _REVISION_OVERHEAD = 4096, 0.9, 56
_COMMIT_SECONDS = 0.1
# Fewer new keys than this share of the writes are the noise of a short sample.
_MIN_NEW_SHARE = 0.1
# A snapshot describes a database that differs by at most this share plus these bytes.
_MAX_DRIFT, _MAX_DRIFT_BYTES = 0.25, 256 * 1024
_FEW_KEYS = 100
_SAME_RUN_SECONDS = 30


@dataclass(frozen=True, kw_only=True, slots=True)
class Load:
    """The database and its writes, in bytes and seconds; an unknown size is 0.

    A stale snapshot counts as none. `history` has only rows of keys. `history_seconds`
    is the age of the oldest revision just before a compaction, or else infinite.
    """

    size: int
    in_use: int
    quota: int | None
    has_snapshot: bool
    history: tuple[HistoryRow, ...]
    writes: tuple[WriteRow, ...]
    history_seconds: float
    is_kubernetes: bool

    @property
    def rate(self) -> float:
        return sum(map(stored_rate, self.writes))

    @property
    def new_key_rate(self) -> float:
        return sum(map(new_key_rate, self.writes))

    @property
    def old_bytes(self) -> int:
        return sum(row.old_bytes for row in self.history)

    @property
    def current_bytes(self) -> int | None:
        """Return an upper bound of the size after a compaction, given a snapshot."""
        if not self.history:
            return None
        stored = sum(row.current_bytes for row in self.history)
        return min(2 * stored, max(self.in_use - self.old_bytes, stored))

    @property
    def is_history_bounded(self) -> bool:
        """Return whether compaction keeps the old revisions below the quota."""
        old = (self.rate - self.new_key_rate) * min(self.history_seconds, _HORIZON)
        return self.history_seconds < math.inf and old < (self.quota or math.inf)

    @property
    def is_nearly_full(self) -> bool:
        return self.size >= NEARLY_FULL * (self.quota or math.inf)

    @property
    def seconds_until_full(self) -> float | None:
        """Return 0 if it is full, and None if the writes do not fill it in 30 days."""
        if not (self.quota and self.size):
            return None
        if is_full(self.size, self.quota):
            return 0.0
        if not self.rate:
            return None
        seconds = (self.quota - self.in_use) / self.rate  # free pages are reused first
        if (room := self.quota - self._peak()) > 0:
            lasting = self.new_key_rate
            seconds = max(seconds, room / lasting if lasting else math.inf)
        return seconds if seconds <= _HORIZON else None

    def _peak(self) -> float:
        """Return the size in use just before a compaction, without future new keys."""
        old = (self.rate - self.new_key_rate) * min(self.history_seconds, _HORIZON)
        if self.history_seconds == math.inf:
            return self.in_use + old
        current = self.current_bytes
        return max(old, self.in_use) if current is None else current + old


def get_load(
    result: AnalysisResult, spec: ClusterSpec, *, has_kubernetes: bool
) -> Load:
    resources = {row.resource for row in (*result.history, *result.writes)}
    is_kubernetes = has_kubernetes or not resources.isdisjoint(_KUBERNETES_RESOURCES)
    writes = tuple(row for row in result.writes if row.writes_per_second > 0)
    kept = kept_seconds(spec.options, sum(row.writes_per_second for row in writes))
    kinds = {RowKind.PREFIX, RowKind.KEY, RowKind.OTHER_KEYS}
    rows = tuple(row for row in result.history if row.kind in kinds and row.bytes)
    has_snapshot = not _is_stale(result, sum(map(stored_rate, writes)))
    return Load(
        size=result.size or 0,
        in_use=result.in_use or result.size or 0,
        quota=result.quota,
        has_snapshot=has_snapshot,
        history=rows if has_snapshot else (),
        writes=writes,
        history_seconds=min(kept, _KUBERNETES_KEEPS) if is_kubernetes else kept,
        is_kubernetes=is_kubernetes,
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
    if row.kind == RowKind.KEY or gained < _MIN_NEW_SHARE * row.writes_per_second:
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
