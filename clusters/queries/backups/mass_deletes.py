"""The exact time of a mass delete, and whether a restore has undone it."""

from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple
from uuid import UUID

from clusters.backups.change_log import ChangeLogFolder
from clusters.core.backups.change_log import BUCKET_SECONDS, PERIOD_SECONDS, Segment
from clusters.core.backups.key_restore import KeyOutcome, KeySelection
from clusters.core.errors import PanelError
from clusters.core.keyspace.encoding import common_prefix, key_from_text
from clusters.core.plan import StepKind
from clusters.models import ChangeSegment, Cluster, StepRecord
from clusters.models.availability import is_here
from clusters.models.clusters.restores import find_last_restore
from clusters.queries.backups.recorded_changes import get_snapshot_root
from clusters.queries.backups.restore_window import MassDelete, to_datetime

# A page waits for the files. Beyond these limits, the index's counts are used.
_MAX_CHANGES, _MAX_BYTES, _MAX_FILES = 200_000, 32 * 1024**2, 200
# A busy second has this share of the busiest one's deletes.
_BUSY_SHARE = 0.2
# If the busy seconds have this share of the deletes, the others are unrelated.
_BURST_SHARE = 0.9


class _Second(NamedTuple):
    """The deletes of one second, with their first revision and common prefix."""

    at: int
    deletes: int
    revision: int = 0
    prefix: bytes = b""


def refine_mass_delete(cluster_uuid: str, found: MassDelete) -> MassDelete:
    """Narrow a delete that was found in a timeline's bars down to its own seconds."""
    since, until = found.start.timestamp(), found.end.timestamp()
    seconds = sorted(
        one for one in _load(cluster_uuid, since, until) if since <= one.at < until
    )
    if not seconds:
        return found
    counts: Counter[int] = Counter()
    for one in seconds:
        counts[one.at] += one.deletes
    threshold = _BUSY_SHARE * max(counts.values())
    busy = [at for at, count in counts.items() if count >= threshold]
    burst = [one for one in seconds if busy[0] - 1 <= one.at <= busy[-1] + 1]
    start = to_datetime(burst[0].at)
    deletes = sum(one.deletes for one in burst)
    if deletes < _BURST_SHARE * counts.total():
        deletes = counts.total()
    prefix = common_prefix([one.prefix for one in burst])
    restored = _count_restored(cluster_uuid, start, until, prefix)
    is_undone = restored >= deletes or _is_restored_to(
        cluster_uuid, start, burst[0].revision
    )
    return replace(found, start=start, deletes=deletes, is_undone=is_undone)


def _find_segments(
    cluster_uuid: str, since: float, until: float
) -> list[ChangeSegment]:
    """Return the segments that may have changes in this period."""
    near = ChangeSegment.usable(cluster_uuid).filter(
        until__range=(since, until + PERIOD_SECONDS)
    )
    return [
        row
        for row in near
        if any(since - BUCKET_SECONDS < at < until for at, _, _ in row.activity or ())
    ]


def _is_quick(rows: Collection[ChangeSegment]) -> bool:
    changes = sum(p + d for row in rows for _, p, d in row.activity or ())
    size = sum(row.size for row in rows)
    return len(rows) <= _MAX_FILES and size <= _MAX_BYTES and changes <= _MAX_CHANGES


def _load(cluster_uuid: str, since: float, until: float) -> Iterator[_Second]:
    activity = {
        row: row.activity
        for row in _find_segments(cluster_uuid, since, until)
        if row.activity and any(n and since <= at < until for at, _, n in row.activity)
    }
    is_quick = _is_quick(activity)
    for row, counts in activity.items():
        exact: tuple[_Second, ...] = ()
        if is_quick and is_here(row):
            with suppress(PanelError, OSError):  # merged meanwhile, or damaged
                exact = _read(cluster_uuid, row.segment)
        yield from exact or (_Second(at, n) for at, _, n in counts if n)


@lru_cache(maxsize=3 * _MAX_FILES)  # a segment never changes, and pages poll
def _read(cluster_uuid: str, segment: Segment) -> tuple[_Second, ...]:
    events = ChangeLogFolder(get_snapshot_root(), cluster_uuid).read_events([segment])
    deletes = ((int(at), e.kv.mod_revision, e.kv.key) for at, _, e in events if e.type)
    seconds = []
    for at, group in groupby(deletes, lambda one: one[0]):
        _, revisions, keys = zip(*group, strict=True)
        seconds.append(_Second(at, len(keys), revisions[0], common_prefix(keys)))
    return tuple(seconds)


def _count_restored(
    cluster_uuid: str, since: datetime, until: float, prefix: bytes
) -> int:
    """Count the keys of later restores that were deleted in this period.

    If the log cannot tell, all keys count whose restore overlaps `prefix`.
    """
    steps = StepRecord.objects.filter(
        operation__cluster=UUID(cluster_uuid),
        operation__created_at__gte=since,
        kind=StepKind.RESTORE_KEYS,
        result__has_key=KeyOutcome.RESTORED.value,  # also if it has skipped others
    )
    count, periods = 0, [(since.timestamp(), until)]
    columns = ("operation__request", "result", "operation__created_at", "finished_at")
    for request, result, began, ended in steps.values_list(*columns):
        selection = KeySelection.from_json(request["selection"])
        names = selection.keys or (selection.prefix,)
        chosen = common_prefix([*map(key_from_text, names)])
        if chosen.startswith(prefix) or prefix.startswith(chosen):
            count += result.get(KeyOutcome.RESTORED, 0)
            last = (ended or began).timestamp() + BUCKET_SECONDS
            periods.append((began.timestamp(), last))
    if not count:
        return 0
    rows = {row for one in periods for row in _find_segments(cluster_uuid, *one)}
    if _is_quick(rows) and all(map(is_here, rows)):
        segments = sorted((row.segment for row in rows), key=lambda one: one.first)
        with suppress(PanelError, OSError):
            puts, returned = _count_puts(cluster_uuid, tuple(segments), *periods[0])
            if puts >= count:  # otherwise the restores are not recorded yet
                return min(count, returned)
    return count


@lru_cache(maxsize=_MAX_FILES)
def _count_puts(
    cluster_uuid: str, segments: tuple[Segment, ...], since: float, until: float
) -> tuple[int, int]:
    """Return the number of puts, and of the period's deletes that a put has undone.

    Only puts after the period's first delete count.
    """
    folder = ChangeLogFolder(get_snapshot_root(), cluster_uuid)
    puts, returned, deleted = 0, 0, set()
    for at, _, event in (e for one in segments for e in folder.read_events([one])):
        if event.type and since <= at < until:
            deleted.add(event.kv.key)
        elif (deleted or returned) and not event.type:
            puts += 1
            returned += event.kv.key in deleted
            deleted.discard(event.kv.key)
    return puts, returned


def _is_restored_to(cluster_uuid: str, since: datetime, revision: int) -> bool:
    """Return whether a later restore in place went back to before a revision."""
    operation, is_undone = find_last_restore(Cluster(pk=cluster_uuid))
    if operation is None or is_undone or operation.created_at < since:
        return False
    commits = operation.steps.filter(kind=StepKind.COMMIT_DATA)
    result = commits.values_list("result", flat=True)[0]
    is_own = str(result.get("snapshot")).startswith(f"{cluster_uuid}/")
    return is_own and 0 < int(result.get("revision", 0)) < revision
