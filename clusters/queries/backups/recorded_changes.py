"""Read the files of a change log: the changes under a prefix, and earlier values."""

import time
from collections import deque
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from itertools import groupby, islice
from pathlib import Path
from typing import Any

from django.conf import settings  # noqa: TID251 (where the files are that are read)

from clusters.backups.change_log import ChangeLogFolder, DamagedSegmentError
from clusters.backups.folder import SnapshotFolder
from clusters.core.backups.change_log import LOG_DOWNLOADING, Segment, get_etcd_id
from clusters.core.backups.manifest import FOLDER
from clusters.core.backups.restore_window import Part, Run
from clusters.core.errors import BackendError, ConflictError
from clusters.core.keyspace.encoding import common_prefix, key_to_text
from clusters.core.keyspace.results import KeyValue
from clusters.core.keyspace.undo import take_sample
from clusters.models import Cluster, Snapshot
from clusters.models.backups.folder_identity import require_folder
from clusters.models.backups.snapshot_damage import confirm_damage
from clusters.models.change_log import discard_damaged, load_window, require_local
from clusters.queries.backups.restore_window import to_datetime

PAGE_SIZE = 100
# A page ends early after this time, and continues on the next.
_SEARCH_SECONDS = 5.0
# A search that meets a file at a destination requests this many at once.
_FETCHED_FILES = 200


@dataclass(frozen=True, kw_only=True, slots=True)
class Change:
    """The matching changes of one revision; `key` is that of the first.

    `prefix` is common to the deleted keys, and `deleted` is a sample of them. Unless
    `is_timed`, the changes were made before `at`. `base` is the ID of the snapshot from
    which the previous revision can be written, if there is one.
    """

    revision: int
    at: datetime
    is_timed: bool
    key: str
    prefix: str
    deleted: tuple[str, ...]
    puts: int
    deletes: int
    base: str
    cursor: str
    etcd_id: str


@dataclass(frozen=True, kw_only=True, slots=True)
class ChangeFilter:
    """With `since`, the oldest changes come first. Times are Unix timestamps.

    `seconds` shortens the search for one page.
    """

    prefix: bytes = b""
    is_exact: bool = False
    only_deletes: bool = False
    since: float = 0
    until: float = float("inf")
    cursor: str = ""
    limit: int = PAGE_SIZE
    seconds: float = 0


def list_changes(cluster_uuid: str, wanted: ChangeFilter) -> tuple[list[Change], str]:
    """Return one page, and the cursor of the next."""
    deadline, order = (
        time.monotonic() + (wanted.seconds or _SEARCH_SECONDS),
        1 if wanted.since else -1,
    )
    found: list[Change] = []
    limit = wanted.limit
    parts = [
        (run, one)
        for run in load_window(cluster_uuid).runs
        for one in run.select_with_times()
        if one.segment.until >= wanted.since and one.since < wanted.until
    ][::order]
    for index, (run, part) in enumerate(parts):
        end = _to_cursor(run.log, part.segment.last if wanted.since else part.after + 1)
        if not _is_after_cursor(wanted, end):
            continue
        changes = _scan(cluster_uuid, run, part, wanted)
        try:
            page = islice(changes, limit) if wanted.since else deque(changes, limit)
            found += list(page)[::order]
        except ConflictError as error:
            if error.code == LOG_DOWNLOADING:
                following = parts[index : index + _FETCHED_FILES]
                require_local(cluster_uuid, [one.segment for _, one in following])
            raise
        if len(found) >= limit or (found and wanted.is_exact):
            return found[:limit], found[:limit][-1].cursor
        if time.monotonic() > deadline:
            return found, end
    return found, ""


def count_later_deletes(cluster: Cluster, prefix: bytes, revision: int) -> int:
    """Count the recorded deletes that followed a revision, in one page of changes."""
    uuid = str(cluster.pk)
    runs = (r for r in load_window(uuid).runs[::-1] if r.start <= revision <= r.last)
    if not (run := next(runs, None)):
        return 0
    cursor = _to_cursor(run.log, revision)
    wanted = ChangeFilter(prefix=prefix, only_deletes=True, since=1, cursor=cursor)
    return sum(change.deletes for change in list_changes(uuid, wanted)[0])


def read_recorded_value(cluster: Cluster, key: bytes, revision: int) -> KeyValue | None:
    """Return the key at a revision; None if that is not recorded, or lacks the key."""
    from clusters.backups.point_in_time import find_key
    from clusters.backups.snapshot_files import open_intact

    uuid, snapshots = str(cluster.pk), SnapshotFolder(get_snapshot_root())
    runs = (
        r for r in load_window(uuid).runs[::-1] if get_etcd_id(r.log) == cluster.etcd_id
    )
    for run in runs:
        base = run.find_base(revision)
        if not (base and (manifest := snapshots.manifest(base.key))):
            continue
        changes = partial(read_events, uuid, run.select(base.revision, revision))
        try:
            with open_intact(snapshots, manifest) as data:
                return find_key(data, key, revision, changes)
        except BackendError as error:
            if damage := confirm_damage(snapshots.root, base.key):
                raise damage from error
            raise
    return None


def read_events(
    cluster_uuid: str, segments: Sequence[Segment], ttls: dict[int, int] | None = None
) -> Iterator[tuple[float, int, Any]]:
    """Raise ConflictError while a file is being downloaded, or if it is damaged."""
    require_local(cluster_uuid, segments)
    folder = ChangeLogFolder(get_snapshot_root(), cluster_uuid)
    require_folder(get_snapshot_root(), writing=False)
    try:
        yield from folder.read_events(segments, ttls)
    except DamagedSegmentError as error:
        discard_damaged(cluster_uuid, error.segment)
        raise ConflictError(error.text, code=error.code, advice=error.advice) from error


def _scan(
    cluster_uuid: str, run: Run, part: Part, wanted: ChangeFilter
) -> Iterator[Change]:
    segment = part.segment
    matching = (
        (at, event)
        for at, _, event in read_events(cluster_uuid, [segment])
        if event.kv.mod_revision > part.after
        and (event.type or not wanted.only_deletes)
        and wanted.since <= at < wanted.until
        and (key := event.kv.key).startswith(wanted.prefix)
        and (key == wanted.prefix or not wanted.is_exact)
    )
    for revision, group in groupby(matching, lambda pair: pair[1].kv.mod_revision):
        if not _is_after_cursor(wanted, cursor := _to_cursor(run.log, revision)):
            continue
        (at, first), *others = group
        deleted = [e.kv.key for _, e in ((at, first), *others) if e.type]
        deletes = len(deleted)
        base = run.find_base(revision - 1)
        yield Change(
            revision=revision,
            at=to_datetime(at),
            is_timed=at > segment.timed_from or segment.since == segment.timed_from,
            key=key_to_text(first.kv.key),
            prefix=key_to_text(common_prefix(deleted)),
            deleted=tuple(map(key_to_text, take_sample(deleted))),
            puts=1 + len(others) - deletes,
            deletes=deletes,
            base=str(Snapshot.id_of(base.key)) if base else "",
            cursor=cursor,
            etcd_id=get_etcd_id(run.log),
        )


def _to_cursor(log: str, revision: int) -> str:
    return f"{log}-{revision:019}"


def _is_after_cursor(wanted: ChangeFilter, cursor: str) -> bool:
    is_after = cursor > wanted.cursor if wanted.since else cursor < wanted.cursor
    return is_after or not wanted.cursor


def get_snapshot_root() -> Path:
    return Path(settings.PANEL_HOME) / FOLDER
