"""Apply retention and the disk cap to the snapshot index."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from django.db import transaction
from django.utils import timezone

from clusters.core.backups.choice import list_needed
from clusters.core.backups.manifest import SnapshotReason
from clusters.core.backups.retention import (
    RetentionRule,
    select_expendable,
    select_expired,
    select_over_cap,
    select_temporary,
    total_size,
)
from clusters.core.backups.storage_warnings import (
    CAPPED,
    CLOCK_JUMPED,
    FULL,
    SHORTENED,
    SUSPENDED,
)
from clusters.core.clock import ClockReading
from clusters.engine.snapshot_catalog.change_logs import LogRetention, measure_logs
from clusters.models import (
    Cluster,
    Installation,
    Snapshot,
    SnapshotCopy,
    SnapshotSchedule,
)
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_capacity import (
    SnapshotCapacity,
    SnapshotsByCluster,
    get_capped_clusters,
    get_deleted_clusters,
)
from clusters.models.cluster import NOT_A_STORE

_CAPPED_WARNING_SECONDS = 24 * 3600


def apply_retention(
    clusters: SnapshotsByCluster,
    max_bytes: int,
    logs: LogRetention,
    undecided: Collection[str] = (),
    *,
    clock: ClockReading,
) -> None:
    """Mark expired snapshots as deleted, then those that exceed the cap.

    The cap removes only the local file of a snapshot that a destination has too. If
    retention must keep that snapshot, a sync first reads the copy back.
    Change logs are shortened first. Their bases and `undecided` do not expire, and
    nothing does while the `clock` says to wait.
    """
    now, kept = timezone.now(), {*undecided, *logs.base_keys}
    schedules = SnapshotSchedule.objects.filter(is_stale=False)
    rules = {str(row.pk): row.rule for row in schedules}
    expired = {
        one.key
        for cluster, rule in rules.items()
        for one in select_expired(clusters.get(cluster, ()), rule, now.timestamp())
        if one.key not in kept
    }
    for_users = expired & logs.retained_keys if expired else set()
    expired -= for_users
    expired |= {
        k for own in clusters.values() for k in select_temporary(own, now.timestamp())
    }
    finals = _select_final(expired) - kept
    expired = set() if clock.wait else spare_newest_data(expired - finals) | finals
    remaining = {
        cluster: [
            replace(one, is_for_users=True) if one.key in for_users else one
            for one in own
            if one.key not in expired
        ]
        for cluster, own in clusters.items()
    }
    exempt = remaining.keys() - get_capped_clusters()
    shortened = set(
        logs.shorten(_find_room_for_logs(remaining, max_bytes))
        if measure_logs()
        else ()
    )
    room = max_bytes - measure_logs()
    over, needed = _select_over_cap(remaining, room, exempt, rules, logs)
    _request_read_back(needed)
    lost = _remove(expired, over - needed) if expired or over else set()
    capped = [c for c in remaining if any(one.key in lost for one in remaining[c])]
    full = _find_full_clusters(SnapshotCapacity(remaining, max_bytes))
    losses = {CAPPED: capped, SHORTENED: shortened}
    _record_warnings(full, losses, has_clock_jumped=bool(clock.suspended))


def _select_final(keys: set[str]) -> set[str]:
    """Select deleted clusters' final snapshots: even their newest data expires."""
    rows = Snapshot.objects.filter(key__in=keys, manifest__has_key="expires_at")
    owners = dict(rows.values_list("key", "cluster_uuid")) if keys else {}
    deleted = get_deleted_clusters() if owners else set()
    return {key for key, cluster in owners.items() if cluster in deleted}


def list_expiring_final() -> list[str]:
    """Return the final snapshots on this disk that nobody asked for, oldest first."""
    rows = Snapshot.objects.here().filter(pinned=False, deleted_at=None)
    rows = rows.filter(manifest__has_key="expires_at").order_by("taken_at")
    keys = list(rows.values_list("key", flat=True))
    return sorted(_select_final(set(keys)), key=keys.index)


def evict(key: str) -> None:
    """Mark a snapshot's local file for removal. Without a copy, it is deleted."""
    _remove(set(), {key})


def _select_over_cap(
    clusters: SnapshotsByCluster,
    room: int,
    exempt: Collection[str],
    rules: Mapping[str, RetentionRule],
    logs: LogRetention,
) -> tuple[set[str], set[str]]:
    """Return the files to remove, and those of them that retention must keep.

    Such a file stays unless a working destination has a copy.
    """
    now, spared = timezone.now().timestamp(), set[str]()
    while True:
        entries = {
            cluster: [replace(o, in_use=o.in_use or o.key in spared) for o in own]
            for cluster, own in clusters.items()
        }
        selected = select_over_cap(entries, room, now, exempt, rules)
        if not (over := {one.key for one in selected}):
            return set(), set()
        needed = over - (spare_newest_data(over) - logs.base_keys)
        copies = SnapshotCopy.objects.reachable().filter(snapshot__key__in=needed)
        if not (only := needed - set(copies.values_list("snapshot__key", flat=True))):
            return over, needed
        spared |= only


def _request_read_back(keys: set[str]) -> None:
    requested = SnapshotCopy.objects.filter(replaces_original=True)
    if set(requested.values_list("snapshot__key", flat=True)) - keys:
        requested.exclude(snapshot__key__in=keys).update(replaces_original=False)
    # Not one whose manifest has yet to be read or replaced.
    copies = SnapshotCopy.objects.reachable().exclude(manifest_size=None)
    copies.filter(snapshot__key__in=keys).update(replaces_original=True)


def _remove(expired: set[str], over: set[str]) -> set[str]:
    """Mark the rows; return those `over` the cap that were deleted without a copy."""
    copies = SnapshotCopy.usable().filter(snapshot__key__in=over)
    copied = set(copies.values_list("snapshot__key", flat=True))
    lost, now = over - copied, timezone.now()
    rows = Snapshot.objects.filter(pinned=False, deleted_at=None)
    rows.filter(key__in=copied).update(is_here=False, is_settled=False)
    deletable = rows.exclude(copies__is_foreign=True)  # another panel decides on those
    deletable.filter(key__in=expired | lost).update(deleted_at=now, is_settled=False)
    return lost


def spare_newest_data(keys: set[str]) -> set[str]:
    """Spare the newest data of each branch that may be the live one."""
    clusters = {key.partition("/")[0] for key in keys}
    newest = (one for cluster in clusters for one in list_needed(load_history(cluster)))
    return keys - {one.source.key for one in newest if one.source}


def _find_room_for_logs(clusters: SnapshotsByCluster, max_bytes: int) -> int:
    """Logs may displace copied snapshots and those for users; they get a tenth."""
    now = timezone.now().timestamp()
    copied = set(SnapshotCopy.usable().values_list("snapshot__key", flat=True))
    spare = (one for own in clusters.values() for one in select_expendable(own, now))
    used = sum(map(total_size, clusters.values()))
    used -= total_size(one for one in spare if one.key in copied or one.is_for_users)
    return max(max_bytes - used, max_bytes // 10)


def _find_full_clusters(capacity: SnapshotCapacity) -> list[str]:
    clusters = Cluster.objects.filter(NOT_A_STORE)
    return [
        str(pk)
        for pk, size in clusters.values_list("pk", "observation__facts__db_size")
        if capacity.for_next(str(pk), SnapshotReason.SCHEDULED) < (size or 1)
    ]


@transaction.atomic
def _record_warnings(
    full: Collection[str],
    losses: Mapping[str, Collection[str]],
    *,
    has_clock_jumped: bool,
) -> None:
    now = timezone.now().timestamp()
    before = Installation.objects.select_for_update().get().snapshot_warnings
    stale = [str(row.pk) for row in SnapshotSchedule.objects.filter(is_stale=True)]
    warnings = {
        code: {cluster: before.get(code, {}).get(cluster, now) for cluster in clusters}
        for code, clusters in ((FULL, full), (SUSPENDED, stale))
    }
    if has_clock_jumped:
        affected = map(str, Cluster.objects.values_list("pk", flat=True))
        since = before.get(CLOCK_JUMPED, {})
        warnings[CLOCK_JUMPED] = {one: since.get(one, now) for one in affected}
    for code, clusters in losses.items():
        warnings[code] = {
            cluster: at
            for cluster, at in before.get(code, {}).items()
            if now - at < _CAPPED_WARNING_SECONDS
        } | dict.fromkeys(clusters, now)
    if warnings != before:
        Installation.objects.update(snapshot_warnings=warnings)
