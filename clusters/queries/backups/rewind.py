"""Resolve a request for a point-in-time snapshot, and describe what it will hold."""

import uuid
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any

from clusters.core.backups.manifest import DataComparison, Manifest, SnapshotReason
from clusters.core.backups.restore_window import Run
from clusters.core.backups.rewind import describe_leases, describe_recorded_source
from clusters.core.errors import field_error
from clusters.core.health.revision_times import RevisionTimes
from clusters.core.text import Text, say
from clusters.models import Cluster, Installation, RevisionTime, Snapshot
from clusters.models.change_log import load_window
from clusters.models.clock import database_now
from clusters.queries.backups.lease_preview import preview_unknown_leases
from clusters.queries.backups.recorded_points import (
    find_latest,
    find_recorded_revision,
    find_recorded_time,
)
from clusters.queries.backups.rewind_sources import RewindPoint, RewindSources
from clusters.queries.backups.snapshots import SnapshotRow, get_snapshot, snapshot_rows
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.past_times import format_time, parse_past_time
from clusters.queries.texts import translate

_MAX_REVISION = 2**63 - 2


@dataclass(frozen=True, kw_only=True, slots=True)
class RewindPreview:
    """A point-in-time snapshot before it is written.

    `source` is the ID of the snapshot to rewind, or empty if a new one will be taken.
    """

    revision: int
    requested_at: datetime | None
    uncertain_seconds: int
    source: str
    notes: tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class RewindTarget:
    """A request that is valid in itself: a time, a revision, or neither for the latest.

    With a `base` snapshot, `cluster` may be None. If the user chose that snapshot,
    only its change log is used.
    """

    cluster: Cluster | None
    base: Snapshot | None
    is_base_chosen: bool = False
    at: datetime | None = None
    revision: int = 0


def parse_target(
    name: str, at: str, revision: int | None, snapshot: str = "", zone: str = ""
) -> RewindTarget:
    target = find_subject(name, snapshot)
    if bool(at) == (revision is not None):
        text = say("Give either a time or a revision.")
        raise field_error("at", "time_or_revision", text)
    if at.strip().lower() in {"latest", "newest"}:
        return target
    if revision is None:
        return replace(target, at=parse_past_time("at", at, _read_clock(), zone))
    if not 1 <= revision <= _MAX_REVISION:
        text = say("Use a whole number of at least 1.")
        raise field_error("revision", "number_invalid", text)
    return replace(target, revision=revision)


def find_subject(name: str, snapshot: str) -> RewindTarget:
    """Without such a cluster, use the change log of the last one with this name."""
    bases = Snapshot.taken.filter(
        cluster_name=name, deleted_at=None, manifest__has_key="change_log"
    )
    cluster = Cluster.objects.filter(name=name).first()
    if snapshot:
        bases = bases.filter(pk=get_snapshot(snapshot).pk)
    base = bases.first() if snapshot or cluster is None else None
    if base is None:
        return RewindTarget(cluster=find_cluster(name), base=None)
    is_own = cluster and str(cluster.pk) == base.cluster_uuid
    return RewindTarget(
        cluster=cluster if is_own else None, base=base, is_base_chosen=bool(snapshot)
    )


def find_point(target: RewindTarget) -> RewindPoint:
    """Raise SpecError, with the nearest choices, if nothing has that data."""
    cluster, base = target.cluster, target.base
    cluster_uuid = base.cluster_uuid if base else str(cluster and cluster.pk)
    rows = Snapshot.taken.filter(cluster_uuid=cluster_uuid, deleted_at=None)
    stored = rows.order_by("-is_here", "-taken_at").values_list("manifest", flat=True)
    usable = (
        m for m in map(Manifest.from_json, stored) if m.is_verified or not m.proof
    )
    snapshots = sorted(usable, key=lambda manifest: not manifest.is_consistent)
    window, now = load_window(cluster_uuid), _read_clock().timestamp()
    times = RevisionTime.read(cluster) if cluster else RevisionTimes(())
    sources = RewindSources(
        times, snapshots, cluster.etcd_id if cluster else "", now, window
    )
    runs = [run for run in reversed(window.runs) if run.bases]
    if base and target.is_base_chosen:
        runs = [run for run in runs if base.manifest["change_log"].startswith(run.log)]
    if target.at:
        at = target.at.timestamp()
        point = find_recorded_time(cluster_uuid, window, at) or sources.find_time(at)
    elif target.revision:
        point = _find_revision(cluster_uuid, target, runs, sources)
    elif runs and (latest := find_latest(runs[0])):
        point = latest
        _require_newest(point, None if target.is_base_chosen else rows.first())
    else:
        text = say(
            "There is no change log with a base snapshot yet. Give a time or a "
            "revision."
        )
        raise field_error("at", "no_change_log", text)
    is_replaced = point.source and cluster and sources.is_replaced(point.source)
    return replace(point, is_replaced=bool(is_replaced))


def _require_newest(point: RewindPoint, newest: Snapshot | None) -> None:
    if newest is None or (point.source and point.source.key == newest.key):
        return
    if newest.taken_at.timestamp() > point.at + 1:
        text = say(
            "The change log ends at {when} UTC. Restore the newer snapshot {id}.",
            when=format_time(point.at),
            id=str(newest.pk)[:8],
        )
        raise field_error("at", "no_change_log", text)


def _find_revision(
    cluster_uuid: str, target: RewindTarget, runs: Sequence[Run], sources: RewindSources
) -> RewindPoint:
    """Without a base, health checks tell which history has the number."""
    point = None if target.base else sources.find_revision(target.revision)
    if point:
        tag = point.source.change_log if point.source else ""
        runs = [run for run in runs if tag.startswith(run.log)]
    found = (find_recorded_revision(cluster_uuid, run, target.revision) for run in runs)
    return next(filter(None, found), point) or sources.find_revision(target.revision)


def describe_point(point: RewindPoint, target: RewindTarget) -> RewindPreview:
    source = say(
        "A new snapshot is taken and rewound, unless etcd has compacted that revision. "
        "Users and roles are the current ones."
    )
    leases = describe_leases(preview_unknown_leases(point))
    if point.source:
        when = format_time(datetime.fromisoformat(point.source.taken_at).timestamp())
        source = say(
            "The snapshot of {when} UTC is rewound. Users and roles are those of that "
            "snapshot.",
            when=when,
        )
        if point.source.revision < point.revision:
            source = describe_recorded_source(when)
    return RewindPreview(
        revision=point.revision,
        requested_at=target.at,
        uncertain_seconds=point.uncertain_seconds,
        source=str(Snapshot.id_of(point.source.key)) if point.source else "",
        notes=tuple(map(translate, (point.timing, source, *_warnings(point), leases))),
    )


def serialize_point(point: RewindPoint, target: RewindTarget) -> dict[str, Any]:
    """Return the parameters of the operation."""
    base = Snapshot.id_of(point.source.key) if target.base and point.source else ""
    at = target.at.isoformat() if target.at else ""
    return point.as_request() | {"requested_at": at, "base": str(base)}


def find_rewound_snapshot(operation_id: uuid.UUID | str) -> SnapshotRow | None:
    """Return the point-in-time snapshot that an operation wrote, if it still exists."""
    operation = f"{operation_id}/{SnapshotReason.POINT_IN_TIME}"
    rows = Snapshot.objects.filter(manifest__operation=operation, deleted_at=None)
    return next(iter(snapshot_rows(rows.filter(is_point_in_time=True))), None)


def _warnings(point: RewindPoint) -> Iterator[Text]:
    if point.is_replaced:
        yield say("This data is from before the cluster was restored or reset.")
    if point.source and DataComparison.OTHER in point.source.members.values():
        yield say("The members had different data when that snapshot was taken.")


def _read_clock() -> datetime:
    """Return the database's time, by which health checks are timed."""
    return database_now(Installation.objects.filter(pk=Installation.mark()))
