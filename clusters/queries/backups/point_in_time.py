"""Resolve a request for a point-in-time snapshot, and describe what it will hold."""

import math
import uuid
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, cast

from clusters.core.backups.change_log import Segment
from clusters.core.backups.choice import (
    Choice,
    Wanted,
    choose,
    describe_choice,
    list_newest,
)
from clusters.core.backups.choice_messages import TIME_BEFORE_WINDOW
from clusters.core.backups.history import History
from clusters.core.backups.manifest import DataComparison, Manifest, SnapshotReason
from clusters.core.backups.named_snapshot import find_last_before_reset
from clusters.core.backups.origin import describe_deleted_owner, describe_owner
from clusters.core.backups.point_in_time import describe_leases
from clusters.core.clock import format_time
from clusters.core.errors import NotFoundError, Problem, SpecError, field_error
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count
from clusters.models import Cluster, Installation, Snapshot
from clusters.models.backups.history import load_history
from clusters.models.change_log import may_have_later_users
from clusters.models.db.clock import database_now
from clusters.models.snapshot import of_last_cluster
from clusters.queries.backups.lease_preview import preview_contents
from clusters.queries.backups.recorded_changes import read_events
from clusters.queries.backups.restore_validation import snapshot_cluster
from clusters.queries.backups.snapshots import SnapshotRow, get_snapshot, snapshot_rows
from clusters.queries.backups.unreadable_data import describe_baseless_log
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.lookup import refuse_earlier_cluster
from clusters.queries.past_times import parse_restore_time
from clusters.queries.texts import translate

_MAX_REVISION = 2**63 - 2

_CURRENT_USERS = say("Users and roles are the current ones.")
_SNAPSHOT_USERS = say("Users and roles are those of the source snapshot.")


@dataclass(frozen=True, kw_only=True, slots=True)
class PointInTimePreview:
    """A point-in-time snapshot before it is written.

    `source` is the ID of the snapshot that has its history, or empty for a new one.
    `is_live` means that the running cluster continues that data, so that etcd has the
    revision unless it is compacted. Only a restore into the cluster has `keys_now`.
    `key_notes` are the notes for a restore of keys, which changes no users or roles.
    A restore of the data must accept its `cautions`.
    """

    keys_now: int | None = None
    keys_afterwards: int | None = None
    is_live: bool = False
    revision: int
    requested_at: datetime | None
    uncertain_seconds: int
    source: str
    notes: tuple[str, ...]
    key_notes: tuple[str, ...] = ()
    cautions: tuple[Problem, ...] = ()

    @property
    def source_note(self) -> str:
        """The second note, which says where the data comes from."""
        return "".join(self.notes[1:2])

    @property
    def promised_notes(self) -> list[str]:
        return [note for note in self.notes if note and note != self.source_note]


@dataclass(frozen=True, kw_only=True, slots=True)
class PointInTimeTarget:
    """A request that is valid in itself: a time, a revision, or neither for the latest.

    With a `base` snapshot, `cluster` may be None. If the user chose that snapshot,
    it selects the branch of the history.
    """

    cluster: Cluster | None
    base: Snapshot | None
    is_base_chosen: bool = False
    at: datetime | None = None
    revision: int = 0

    @property
    def cluster_uuid(self) -> str:
        return (
            self.base.cluster_uuid
            if self.base
            else str(self.cluster and self.cluster.pk)
        )

    @property
    def is_latest(self) -> bool:
        return not (self.at or self.revision)

    def require_cluster(self) -> Cluster:
        """Return the cluster; raise NotFoundError if the data is a deleted one's."""
        return self.cluster or snapshot_cluster(cast("Snapshot", self.base))


def parse_target(
    name: str, at: str, revision: int | None, snapshot: str = "", zone: str = ""
) -> PointInTimeTarget:
    target = find_subject(name, snapshot)
    if bool(at) == (revision is not None):
        text = say("Give either a time or a revision.")
        raise field_error("at", "time_or_revision", text)
    if at.strip().lower() in {"latest", "newest"}:
        return target
    if revision is None:
        return replace(target, at=parse_restore_time(at, _read_clock(), zone))
    if not 1 <= revision <= _MAX_REVISION:
        text = say("Use a whole number of at least 1.")
        raise field_error("revision", "number_invalid", text)
    return replace(target, revision=revision)


def find_subject(name: str, snapshot: str) -> PointInTimeTarget:
    """Without such a cluster, use the history of the last one with this name."""
    cluster = Cluster.objects.filter(name=name).first()
    base = get_snapshot(snapshot) if snapshot else None
    if base and base.cluster_name != name and _is_origin(base, name):
        base, snapshot = None, ""  # a preview names it, but it selects no history
    if base and base.cluster_name != name:
        text = say("That snapshot is not one of {name}.", name=name)
        raise NotFoundError(text, code="no_such_snapshot")
    if not (base or cluster):
        own = Snapshot.taken.filter(cluster_name=name, deleted_at=None)
        base = of_last_cluster(own.exclude(manifest__uploaded=True)).first()
    if base is None:
        return PointInTimeTarget(cluster=find_cluster(name), base=None)
    is_own = cluster and str(cluster.pk) == base.cluster_uuid
    return PointInTimeTarget(
        cluster=cluster if is_own else None, base=base, is_base_chosen=bool(snapshot)
    )


def _is_origin(row: Snapshot, name: str) -> bool:
    """Return whether the cluster's data began as this snapshot of another cluster."""
    try:
        state = load_history(find_subject(name, "").cluster_uuid).state
    except NotFoundError:
        return False
    return bool(state and state.origin and state.origin.key == row.key)


def find_point(target: PointInTimeTarget) -> Choice:
    """Raise SpecError, with the nearest choices, if nothing has that data."""
    base = target.base if target.is_base_chosen else None
    wanted = Wanted(
        at=target.at.timestamp() if target.at else None,
        revision=target.revision,
        snapshot=Manifest.from_json(base.manifest) if base else None,
    )

    def read_times(segment: Segment) -> list[tuple[float, int]]:
        events = read_events(target.cluster_uuid, [segment])
        return list(
            dict.fromkeys((at, event.kv.mod_revision) for at, _, event in events)
        )

    history = load_history(target.cluster_uuid)
    has_snapshots = any(one.snapshots for one in history.branches)
    if target.is_latest and target.cluster and not has_snapshots:
        refuse_earlier_cluster(
            Snapshot.taken.filter(deleted_at=None), target.cluster.name, "at"
        )
    try:
        if target.is_latest:
            return choose(history, wanted)
        return choose(history, wanted, _read_clock().timestamp(), read_times)
    except SpecError as error:
        if not base and error.problems[0].code == TIME_BEFORE_WINDOW:
            _refuse_predecessor(target, wanted)
        _refuse_baseless(target, history, error.problems[0])
        raise


def _refuse_baseless(
    target: PointInTimeTarget, history: History, found: Problem
) -> None:
    """Add to a refusal that later changes are stored, if they lack their base."""
    at = target.at.timestamp() if target.at else math.inf
    if (later := describe_baseless_log(target.cluster_uuid, history, at)) is None:
        return
    text = found.text
    if found.code == TIME_BEFORE_WINDOW:  # it would say that the log ends earlier
        text = say("For the older data that can be restored, choose `latest`.")
    raise SpecError([replace(found, text=join_sentences(later, text))])


def _refuse_predecessor(target: PointInTimeTarget, wanted: Wanted) -> None:
    """Name an earlier cluster of the same name, if its history has the time."""
    name = target.cluster.name if target.cluster else ""
    name = target.base.cluster_name if target.base else name
    rows = Snapshot.taken.filter(cluster_name=name, deleted_at=None)
    others = rows.exclude(cluster_uuid=target.cluster_uuid)
    for cluster_uuid in dict.fromkeys(others.values_list("cluster_uuid", flat=True)):
        try:
            source = choose(load_history(cluster_uuid), wanted).source
        except SpecError:
            continue
        if source:
            text = say(
                "An earlier cluster named {name} has the data of that time. Give the "
                "ID of its snapshot {id} instead of the name, or choose the time on "
                "that snapshot's Restore page.",
                name=name,
                id=str(Snapshot.id_of(source.key))[:8],
            )
            raise field_error("at", TIME_BEFORE_WINDOW, text)


def list_histories(cluster_uuid: str) -> list[tuple[str, str]]:
    """Return a snapshot's ID and a description of each, if several may be live."""
    history = load_history(cluster_uuid)
    found = list_newest(history)
    return [
        (
            str(Snapshot.id_of(one.source.key)),
            _describe_history(history, one, one.source),
        )
        for one in found
        if one.source and len(found) > 1
    ]


def _describe_history(history: History, choice: Choice, source: Manifest) -> str:
    side = NOTHING
    if find_last_before_reset(history, source):
        side = say("After the reset.")
    elif history.find_branch(source) in history.before_resets:
        side = say("Before the reset.")
    keys = say("Keys in that snapshot: {keys}.", keys=f"{source.keys:,}")
    return translate(join_sentences(side, describe_choice(choice), keys))


def describe_point(point: Choice, target: PointInTimeTarget) -> PointInTimePreview:
    source = say(
        "The data comes from the history in a new snapshot, unless etcd has compacted "
        "that revision."
    )
    users = [_SNAPSHOT_USERS if point.source else _CURRENT_USERS]
    keys, unknown = preview_contents(point)
    leases = describe_leases(unknown)
    if point.source:
        when = format_time(point.source.timestamp)
        source = say(
            "The data comes from the history in the snapshot of {when} UTC.", when=when
        )
        if point.uses_log:
            source = say(
                "The change log is applied to the snapshot of {when} UTC.", when=when
            )
        elif point.source.revision == point.revision:
            source = say("The snapshot of {when} UTC has that data.", when=when)
            users = []
        if point.at > point.source.timestamp + 1 and may_have_later_users(point.source):
            users = [_describe_earlier_users(when)]
    cluster, later = target.cluster, (*_warnings(point), leases)
    return PointInTimePreview(
        keys_afterwards=keys,
        is_live=cluster is not None
        and point.etcd_id == cluster.etcd_id
        and not point.is_replaced,
        revision=point.revision,
        requested_at=target.at,
        uncertain_seconds=point.uncertain_seconds,
        source=str(Snapshot.id_of(point.source.key)) if point.source else "",
        notes=tuple(map(translate, (point.timing, source, *users, *later))),
        key_notes=tuple(map(translate, (point.timing, source, *later))),
    )


def _describe_earlier_users(when: str) -> Text:
    return say(
        "Users, roles and passwords are those of {when} UTC. They may have changed "
        "between then and the requested moment.",
        when=when,
    )


def serialize_point(point: Choice, target: PointInTimeTarget) -> dict[str, Any]:
    """Return the parameters of the operation."""
    base = Snapshot.id_of(point.source.key) if point.source else ""
    at = target.at.isoformat() if target.at else ""
    params = point.as_request() | {"requested_at": at, "base": str(base)}
    if not point.source or point.source.cluster_uuid == target.cluster_uuid:
        return params
    if cluster := target.cluster:
        owner = describe_owner(cluster.to_spec(), str(cluster.pk), cluster.etcd_id)
    else:
        last = cast("Snapshot", target.base).manifest
        owner = describe_deleted_owner(Manifest.from_json(last))
    return params | {"owner": owner}


def find_point_in_time_snapshot(operation_id: uuid.UUID | str) -> SnapshotRow | None:
    """Return the point-in-time snapshot that an operation wrote, if it still exists."""
    operation = f"{operation_id}/{SnapshotReason.POINT_IN_TIME}"
    rows = Snapshot.objects.filter(manifest__operation=operation, deleted_at=None)
    return next(iter(snapshot_rows(rows.filter(is_point_in_time=True))), None)


def _warnings(point: Choice) -> Iterator[Text]:
    if point.missing:
        yield say_count(
            point.missing,
            "The cluster had reached {count} later revision, which is not stored.",
            "The cluster had reached {count} later revisions, which are not stored.",
        )
    if point.has_failed_test:
        yield say(
            "The only snapshot with this data is damaged or failed its test restore, "
            "so this may fail."
        )
    if point.is_replaced:
        yield say("This data is from before the cluster was restored or reset.")
    if point.source and DataComparison.OTHER in point.source.members.values():
        yield say("The members had different data when that snapshot was taken.")


def _read_clock() -> datetime:
    """Return the database's time, by which health checks are timed."""
    return database_now(Installation.objects.filter(pk=Installation.get_id()))
