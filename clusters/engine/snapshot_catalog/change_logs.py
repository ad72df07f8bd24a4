"""Index the local segments, and delete those outside the window or over the cap."""

from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

from django.db.models import Q, QuerySet, Sum
from django.utils import timezone

from clusters.backups.change_log import ChangeLogFolder
from clusters.core.backups.change_log import GRACE_SECONDS, SEGMENT_FOLDER
from clusters.core.backups.choice import list_needed, list_newest
from clusters.core.backups.restore_window import BaseSnapshot, select_before
from clusters.core.clock import MAX_SKEW, find_latest_times
from clusters.disk import list_subfolders
from clusters.models import (
    ChangeRecorder,
    ChangeSegment,
    Destination,
    Operation,
    SnapshotSchedule,
)
from clusters.models.availability import SegmentQuerySet
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_capacity import get_capped_clusters
from clusters.models.change_log import (
    discard_damaged,
    find_segments,
    keep_parts,
    load_bases,
    load_window,
)
from clusters.models.operation import ACTIVE_STATES, OperationKind

# A page may still be reading a segment that was just merged.
READ_GRACE = timedelta(minutes=1)
# A destination that was not listed in this time may have unknown base snapshots.
_LISTED_WITHIN = timedelta(hours=1)
_HOUR = 3600


def index_segments(root: Path) -> None:
    """Match the index to the folder. Rows are read first, as for snapshots."""
    rows = ChangeSegment.objects.all()
    known = set(rows.values_list("cluster_uuid", "name"))
    local = set(rows.on_disk().values_list("cluster_uuid", "name"))
    clusters = (path.parent.name for path in list_subfolders(root, SEGMENT_FOLDER))
    found = {(c, n) for c in clusters for n in ChangeLogFolder(root, c).list_names()}
    for uuid, name in local - found:
        rows.filter(cluster_uuid=uuid, name=name).update(is_here=False)
    for uuid, name in found - known:
        if (size := ChangeLogFolder(root, uuid).measure_file(name)) is not None:
            ChangeSegment.add_names([(uuid, name)], size=size)
    if known:
        for row in rows.without_files().filter(deleted_at=None, is_foreign=False):
            keep_parts(row.cluster_uuid, row.segment)
        rows.without_files().delete()
        _check_sizes(root)


def _check_sizes(root: Path) -> None:
    rows = ChangeSegment.objects.here().filter(deleted_at=None).exclude(size=0)
    for row in rows.only("cluster_uuid", "name", "size"):
        size = ChangeLogFolder(root, row.cluster_uuid).measure_file(row.name)
        if size not in {None, row.size}:
            discard_damaged(row.cluster_uuid, row.segment)


def removable_segments() -> SegmentQuerySet[ChangeSegment]:
    """Select the deleted segments that nothing reads anymore."""
    kinds = (OperationKind.POINT_IN_TIME, OperationKind.RECOVER)
    reads_log = Q(kind__in=kinds) | Q(request__has_key="point")
    active = Operation.objects.filter(reads_log, state__in=ACTIVE_STATES)
    subjects = active.values_list("cluster", "request__snapshot")
    reading = {str(one).partition("/")[0] for pair in subjects for one in pair}
    now = timezone.now()  # a much later time is from a wrong clock
    recent = (now - READ_GRACE, now + timedelta(seconds=MAX_SKEW))
    rows = ChangeSegment.objects.exclude(deleted_at=None).exclude(
        deleted_at__range=recent
    )
    return rows.exclude(cluster_uuid__in=reading)


def measure_logs(**filters: str) -> int:
    """Return the bytes that count toward the disk cap."""
    rows = ChangeSegment.objects.on_disk().filter(is_foreign=False, deleted_at=None)
    return int(rows.filter(**filters).aggregate(total=Sum("size"))["total"] or 0)


def _delete(cluster_uuid: str, rows: QuerySet[ChangeSegment]) -> None:
    """While several branches may be the live one, spare the newest data of each."""
    if not rows.exists():
        return
    history = load_history(cluster_uuid)
    for one in list_needed(history) if len(list_newest(history)) > 1 else ():
        needed = find_segments(one.source, one.revision) if one.source else None
        rows = rows.exclude(name__in=[segment.name for segment in needed or ()])
    rows.update(deleted_at=timezone.now())


def _load_starts(cluster_uuid: str) -> list[BaseSnapshot]:
    """Return the log's first base, and the later ones that have an intact file."""
    bases = load_bases(cluster_uuid)
    return bases[:1] + [base for base in bases[1:] if not base.is_lost]


class LogRetention:
    """One pass over the change logs that this panel recorded."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._own = ChangeSegment.objects.filter(deleted_at=None, is_foreign=False)
        clusters = set(self._own.values_list("cluster_uuid", flat=True).distinct())
        self._bases = {cluster: _load_starts(cluster) for cluster in clusters}
        # As for snapshots, a cluster without a current schedule loses nothing.
        self._deletable = clusters & get_capped_clusters() if clusters else set()

    @property
    def base_keys(self) -> set[str]:
        return {key for one in self._bases for key in load_window(one).base_keys}

    @property
    def retained_keys(self) -> set[str]:
        return {key for one in self._bases for key in load_window(one).retained_keys}

    def expire(self) -> None:
        """Delete what precedes the last base snapshot before each cluster's window."""
        schedules = SnapshotSchedule.objects.all() if self._bases else ()
        by_cluster = {str(row.pk): row for row in schedules}
        unlisted = Q(listed_at=None) | Q(listed_at__lt=timezone.now() - _LISTED_WITHIN)
        for cluster, bases in self._bases.items():
            row = by_cluster.get(cluster)
            hours = row.window_hours if row else ChangeSegment.get_kept_window(cluster)
            now = timezone.now().timestamp()
            # A time further ahead is from a wrong clock.
            if row and 0 < row.keeps_log_until - now <= GRACE_SECONDS + MAX_SKEW:
                continue
            cutoff, rows = now - hours * _HOUR, self._own.filter(cluster_uuid=cluster)
            times = find_latest_times([base.at for base in bases], now)
            has_ended = not (row and row.continuous) and cluster in self._deletable
            if has_ended and not rows.filter(until__gte=cutoff).exists():
                self._bases[cluster] = []
                _delete(cluster, rows)
            elif not (bases or Destination.objects.filter(unlisted).exists()):
                _delete(cluster, rows.filter(until__lt=cutoff))
            elif cluster in self._deletable and bases and times[0] <= cutoff:
                self._begin_at(cluster, sum(at <= cutoff for at in times) - 1)

    def remove_files(self) -> None:
        for old in removable_segments().on_disk():
            ChangeLogFolder(self._root, old.cluster_uuid).remove(old.name)

    def shorten(self, room: int) -> Iterator[str]:
        """Shorten the largest windows to fit in `room`, and yield their clusters.

        The changes after a cluster's last base snapshot always stay.
        """
        sizes = {cluster: measure_logs(cluster_uuid=cluster) for cluster in self._bases}
        candidates = set(self._deletable)
        while candidates and sum(sizes.values()) > room:
            cluster = max(candidates, key=sizes.__getitem__)
            if len(self._bases[cluster]) > 1:
                self._begin_at(cluster, 1)
                if (size := measure_logs(cluster_uuid=cluster)) < sizes[cluster]:
                    yield cluster
                sizes[cluster] = size
                continue
            candidates.remove(cluster)
            recorders = ChangeRecorder.of(cluster).filter(
                schedule__cluster__observation__facts__db_size__lt=sizes[cluster],
            )
            for recorder in recorders:  # whose snapshot would be smaller
                recorder.request_base()

    def _begin_at(self, cluster: str, index: int) -> None:
        rows, bases = self._own.filter(cluster_uuid=cluster), self._bases[cluster]
        older = rows.filter(Q(name__lt=bases[index].log) | Q(until__lt=bases[index].at))
        segments = sorted(row.segment for row in older.only("name"))
        expired = ChangeSegment.of(cluster, select_before(segments, bases[index]))
        _delete(cluster, expired)
        self._bases[cluster] = bases[index:]
