"""Resolve a request for a point-in-time snapshot, and describe what it will hold."""

import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from django.db.models.functions import Now

from clusters.core.backups.manifest import DataComparison, Manifest, SnapshotReason
from clusters.core.backups.rewind import DEFAULT_LEASE_TTL
from clusters.core.errors import field_error
from clusters.core.text import Text, say
from clusters.models import Cluster, RevisionTime, Snapshot
from clusters.queries.backups.rewind_sources import RewindPoint, RewindSources
from clusters.queries.backups.snapshots import SnapshotRow, snapshot_rows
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
    """A request that is valid in itself; it has either a time or a revision."""

    at: datetime | None
    revision: int


def parse_target(
    cluster: Cluster, at: str, revision: int | None, zone: str = ""
) -> RewindTarget:
    if bool(at) == (revision is not None):
        text = say("Give either a time or a revision.")
        raise field_error("at", "time_or_revision", text)
    if revision is None:
        moment = parse_past_time("at", at, _read_clock(cluster), zone)
        return RewindTarget(at=moment, revision=0)
    if not 1 <= revision <= _MAX_REVISION:
        text = say("Use a whole number of at least 1.")
        raise field_error("revision", "number_invalid", text)
    return RewindTarget(at=None, revision=revision)


def find_point(cluster: Cluster, target: RewindTarget) -> RewindPoint:
    """Raise SpecError, with the nearest choices, if nothing has that data."""
    rows = Snapshot.taken.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    stored = rows.order_by("-is_here", "-taken_at").values_list("manifest", flat=True)
    usable = (
        m for m in map(Manifest.from_json, stored) if m.is_verified or not m.proof
    )
    snapshots = sorted(usable, key=lambda manifest: not manifest.is_consistent)
    now = _read_clock(cluster).timestamp()
    sources = RewindSources(RevisionTime.read(cluster), snapshots, cluster.etcd_id, now)
    if target.at:
        return sources.find_time(target.at.timestamp())
    return sources.find_revision(target.revision)


def describe_point(point: RewindPoint, target: RewindTarget) -> RewindPreview:
    source = say(
        "A new snapshot is taken and rewound, unless etcd has compacted that revision. "
        "Users and roles are the current ones."
    )
    if point.source:
        source = say(
            "The snapshot of {when} UTC is rewound. Users and roles are those of that "
            "snapshot.",
            when=format_time(datetime.fromisoformat(point.source.taken_at).timestamp()),
        )
    leases = say(
        "Keys keep their lease IDs. A lease that has ended since gets a TTL of "
        "{seconds} s.",
        seconds=DEFAULT_LEASE_TTL,
    )
    return RewindPreview(
        revision=point.revision,
        requested_at=target.at,
        uncertain_seconds=point.uncertain_seconds,
        source=str(Snapshot.id_of(point.source.key)) if point.source else "",
        notes=tuple(map(translate, (point.timing, source, *_warnings(point), leases))),
    )


def serialize_point(point: RewindPoint, target: RewindTarget) -> dict[str, Any]:
    """Return the parameters of the operation."""
    return {
        "snapshot": point.source.key if point.source else "",
        "cluster_id": point.etcd_id,
        "revision": point.revision,
        "requested_at": target.at.isoformat() if target.at else "",
        "data_time": point.at,
        "uncertain_seconds": point.uncertain_seconds,
    }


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


def _read_clock(cluster: Cluster) -> datetime:
    """Return the database's time, by which health checks are timed."""
    now: datetime = Cluster.objects.values_list(Now(), flat=True).get(pk=cluster.pk)
    return now
