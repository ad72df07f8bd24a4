"""The recorders of change logs, and the database index of their segments."""

import math
import secrets
import uuid
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from datetime import timedelta
from itertools import dropwhile
from typing import ClassVar, Self, cast

from django.db import models, transaction
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.backups.change_log import (
    DEFAULT_WINDOW_HOURS,
    LOG_DOWNLOADING,
    MISMATCH_SUFFIX,
    PERIOD_SECONDS,
    GapReason,
    Segment,
    get_log,
)
from clusters.core.backups.manifest import Manifest, SnapshotReason
from clusters.core.backups.restore_window import BaseSnapshot, RestoreWindow
from clusters.core.errors import ConflictError
from clusters.core.text import Text, say
from clusters.models.availability import Copy, CopyQuerySet, SegmentQuerySet
from clusters.models.db.lease import Leased
from clusters.models.destination import Destination
from clusters.models.snapshot import Snapshot, find_lost_keys
from clusters.models.snapshot_schedule import SnapshotSchedule


class ChangeRecorder(Leased):
    """The state of recording one cluster; it exists while continuous backup is on.

    The `log` ends at `revision`, whose changes have the checksum `tail`, and it was
    complete at `confirmed_at`. One process leases the cluster until `busy_until`.
    """

    LEASE_UNTIL = "busy_until"

    schedule = models.OneToOneField(
        SnapshotSchedule, primary_key=True, on_delete=models.CASCADE
    )
    owner = models.CharField(max_length=100, blank=True)
    # The worker that started the owner, and so needs no further process.
    worker = models.CharField(max_length=100, blank=True)
    busy_until = models.DateTimeField(null=True)
    log = models.CharField(max_length=60, blank=True)
    revision = models.BigIntegerField(default=0)
    tail = models.BigIntegerField(default=0)
    confirmed_at = models.FloatField(default=0)
    # A checksum of the cluster's users and roles; 0 if unknown.
    users = models.BigIntegerField(default=0)
    # Changed to ask for another base snapshot.
    base_number = models.PositiveIntegerField(default=0)
    # Why recording has stopped, and the advice.
    reason = models.JSONField(default=dict)
    advice = models.JSONField(default=dict)
    gap_at = models.DateTimeField(null=True)
    gap_reason = models.CharField(max_length=20, blank=True)
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        default_permissions = ()

    def __str__(self) -> str:
        return self.log

    @property
    def base_tag(self) -> str:
        """Return the `change_log` in the manifest of a base snapshot taken now."""
        return f"{self.log}/{self.base_number}"

    def has_current_base(self) -> bool:
        own = Snapshot.taken.filter(cluster_uuid=str(self.pk), deleted_at=None)
        return own.filter(manifest__change_log=self.base_tag).exists()

    def request_base(self) -> None:
        """Ask for a new base snapshot, unless one is outstanding."""
        if self.has_current_base():
            rows = ChangeRecorder.objects.filter(pk=self.pk)
            rows.update(base_number=self.choose_base_number())

    @staticmethod
    def choose_base_number() -> int:
        """By counting, a restored panel would repeat the previous panel's numbers."""
        return 1 + secrets.randbelow(2**30)

    @classmethod
    def of(cls, cluster_uuid: str) -> models.QuerySet[Self]:
        try:
            return cls.objects.filter(pk=uuid.UUID(cluster_uuid))
        except ValueError:  # manifests and folders may have any name
            return cls.objects.none()

    @classmethod
    def hold(
        cls, rows: models.QuerySet[Self], lasts: timedelta, **state: object
    ) -> bool:
        """Extend the leases regardless of their owner. Kept only for compatibility."""
        return bool(rows.update(busy_until=Now() + lasts, **state))


class ChangeSegment(models.Model):
    """The index row of a segment. The files are the source of truth.

    A row with `deleted_at` is hidden, and is removed with its files.
    """

    cluster_uuid = models.CharField(max_length=36)
    name = models.CharField(max_length=160)
    until = models.FloatField()
    size = models.BigIntegerField(default=0)
    # Lists of a time, its puts and its deletes; null until the file has been read.
    activity = models.JSONField(null=True)
    # The log up to this revision has the HashKV of a snapshot.
    verified_revision = models.BigIntegerField(default=0)
    # When its upload is due, if not at once. Until then, it waits to be merged.
    held_until = models.FloatField(default=0, db_default=0)
    # The restore window of a deleted cluster, whose schedule is gone; otherwise 0.
    window_hours = models.PositiveSmallIntegerField(default=0, db_default=0)
    is_damaged = models.BooleanField(default=False)
    is_here = models.BooleanField(default=True)
    wanted_here = models.BooleanField(default=False)
    # Found at a destination, for a cluster that this panel does not record.
    is_foreign = models.BooleanField(default=False)
    places = models.ManyToManyField(
        Destination, through="SegmentCopy", related_name="segments"
    )
    deleted_at = models.DateTimeField(null=True)

    objects = SegmentQuerySet["ChangeSegment"].as_manager()

    class Meta:
        default_permissions = ()
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["cluster_uuid", "name"], name="one_segment_of_a_name"
            )
        ]
        indexes: ClassVar = [models.Index(fields=["until"], name="segment_time")]

    def __str__(self) -> str:
        return self.name

    @property
    def segment(self) -> Segment:
        return cast("Segment", Segment.parse(self.name))

    @classmethod
    def add(cls, cluster_uuid: str, segment: Segment, **fields: object) -> None:
        """Index a new local file, which the folder's listing may have found first."""
        fields |= {"until": segment.until, "is_here": True, "wanted_here": False}
        cls.objects.update_or_create(
            fields, cluster_uuid=cluster_uuid, name=segment.name
        )

    @classmethod
    def add_names(cls, names: Iterable[tuple[str, str]], **fields: object) -> None:
        rows = [ChangeSegment(cluster_uuid=c, name=name, **fields) for c, name in names]
        for row in rows:
            row.until = row.segment.until
        ChangeSegment.objects.bulk_create(rows, ignore_conflicts=True)

    @classmethod
    def keep_window(cls, schedule: SnapshotSchedule) -> None:
        rows = cls.objects.filter(cluster_uuid=str(schedule.pk))
        rows.update(window_hours=schedule.window_hours)

    @classmethod
    def get_kept_window(cls, cluster_uuid: str) -> int:
        rows = cls.objects.filter(cluster_uuid=cluster_uuid)
        hours = rows.aggregate(hours=models.Max("window_hours"))["hours"]
        return int(hours or DEFAULT_WINDOW_HOURS)

    @classmethod
    def intact(cls, cluster_uuid: str) -> SegmentQuerySet[Self]:
        """Select the segments and mismatch files that are not deleted or lost."""
        rows = cls.objects.filter(cluster_uuid=cluster_uuid, deleted_at=None)
        return rows.restorable()

    @classmethod
    def usable(cls, cluster_uuid: str) -> SegmentQuerySet[Self]:
        """Select the intact segments, without the mismatch files."""
        return cls.intact(cluster_uuid).exclude(name__endswith=MISMATCH_SUFFIX)

    @classmethod
    def pending_uploads(
        cls, destination: Destination, overdue_seconds: float = 0
    ) -> SegmentQuerySet[Self]:
        due = timezone.now().timestamp() - overdue_seconds
        rows = cls.objects.here().filter(deleted_at=None)
        rows = rows.filter(is_foreign=False, held_until__lte=due)
        if overdue_seconds:
            rows = rows.filter(until__lt=due)
        return rows.exclude(places=destination).order_by("until")

    @classmethod
    def of(
        cls, cluster_uuid: str, segments: Iterable[Segment]
    ) -> SegmentQuerySet[Self]:
        names = [segment.name for segment in segments]
        return cls.objects.filter(cluster_uuid=cluster_uuid, name__in=names)


class SegmentCopy(Copy):
    """One segment at one destination."""

    changesegment = models.ForeignKey(
        ChangeSegment, on_delete=models.CASCADE, related_name="copies"
    )
    # The destination; read it as `destination`.
    place = models.ForeignKey(
        Destination, on_delete=models.CASCADE, related_name="segment_copies"
    )

    objects = CopyQuerySet["SegmentCopy"].as_manager()

    class Meta:
        # The names are those of the table that Django made for the field `places`.
        db_table = "clusters_changesegment_places"
        unique_together: ClassVar = [("changesegment", "place")]
        default_permissions = ()

    def __str__(self) -> str:
        return f"{self.changesegment} ({self.destination})"

    @property
    def destination(self) -> Destination:
        return self.place


def load_window(cluster_uuid: str) -> RestoreWindow:
    # The recorder first: its confirmed time must not be later than the segments.
    recorders = ChangeRecorder.of(cluster_uuid).values_list(
        "log", "revision", "confirmed_at"
    )
    current = recorders.first() or ("", 0, 0)
    names = ChangeSegment.intact(cluster_uuid).values_list("name", flat=True)
    segments = list(filter(None, map(Segment.parse, names)))
    bases = load_bases(cluster_uuid, with_spares=True) if segments else ()
    return RestoreWindow(segments, bases, *current)


def load_bases(cluster_uuid: str, *, with_spares: bool = False) -> list[BaseSnapshot]:
    is_base = models.Q(manifest__has_key="change_log")
    if with_spares:
        is_base |= models.Q(manifest__reason=SnapshotReason.AFTER_RESTORE.value)
    rows = Snapshot.taken.filter(is_base, cluster_uuid=cluster_uuid, deleted_at=None)
    return select_bases(rows, find_lost_keys(rows))


def select_bases(
    rows: Iterable[Snapshot], lost: Collection[str] = ()
) -> list[BaseSnapshot]:
    """Return the base snapshots, oldest first, except those that failed their test."""
    return sorted(
        BaseSnapshot(
            get_log(row.manifest.get("change_log", "")),
            row.revision,
            (row.ordered_at or row.taken_at).timestamp(),
            row.taken_at.timestamp(),
            row.key,
            Manifest.from_json(row.manifest).history_start,
            row.key in lost,
            "" if "change_log" in row.manifest else row.manifest["cluster_id"],
            row.manifest.get("change_log", ""),
        )
        for row in rows
        if "change_log" in row.manifest
        or row.manifest.get("reason") == SnapshotReason.AFTER_RESTORE
        if not row.is_for_analysis
        # A damaged file stays a base: a copy can replace it.
        if row.verified_at
        or not (verification := row.manifest.get("proof"))
        or verification.get("sound")
    )


def may_have_later_users(source: Manifest) -> bool:
    """Return whether the users may have changed between this base and the next one."""
    if not (log := get_log(source.change_log)):  # the log may still be applied to it
        return source.reason == SnapshotReason.AFTER_RESTORE
    bases = (base for base in load_bases(source.cluster_uuid) if base.log == log)
    later = dropwhile(lambda base: base.key != source.key, bases)
    tags = [base.tag for base in later if base.key != source.key and not base.is_lost]
    recorders = ChangeRecorder.of(source.cluster_uuid).filter(log=log)
    next_tags = tags[:1] or [row.base_tag for row in recorders]
    return any(tag != source.change_log for tag in next_tags)


def find_segments(source: Manifest, revision: int) -> list[Segment] | None:
    """Return the segments from a snapshot to a revision; None if some are missing."""
    if revision <= source.revision:
        return []
    log = get_log(source.change_log)
    may_be_base = log or source.reason == SnapshotReason.AFTER_RESTORE
    window = load_window(source.cluster_uuid) if may_be_base else None
    run = window.find_run(log, revision, source.key) if window else None
    is_complete = run and run.start <= source.revision
    return run.select(source.revision, revision) if run and is_complete else None


@dataclass(frozen=True, slots=True)
class TtlSources:
    """The files that may have the TTL of a lease that existed at some revision."""

    segments: list[Segment]
    snapshots: list[Manifest]

    @property
    def files(self) -> list[Segment | Manifest]:
        return [*self.segments, *self.snapshots]


def find_ttl_sources(
    source: Manifest, revision: int, at: float, requested_at: float = math.inf
) -> TtlSources:
    """Return the segments around a time, and the local snapshots around a revision.

    A lease's TTL may have been recorded after its keys. So that a restore does not wait
    long for downloads, these end 10 minutes later and leave out failing destinations.
    They also end at the request, because another panel may keep adding segments.
    """
    cluster = source.cluster_uuid
    run = load_window(cluster).find_run(
        get_log(source.change_log), revision, source.key
    )
    rows = ChangeSegment.of(cluster, run.select_around(at) if run else ())
    end = min(at + PERIOD_SECONDS, max(at, requested_at))
    fetched = rows.filter(copies__in=SegmentCopy.objects.reachable(), until__lte=end)
    readable = rows.here() | fetched
    own = Snapshot.taken.here().filter(
        cluster_uuid=cluster, deleted_at=None, manifest__cluster_id=source.cluster_id
    )
    own = own.order_by("revision", "taken_at")
    nearest = (
        own.filter(revision__gte=revision).first(),
        own.filter(revision__lt=revision).last(),
    )
    return TtlSources(
        sorted({row.segment for row in readable.only("name")}),
        [Manifest.from_json(s.manifest) for s in nearest if s and s.key != source.key],
    )


def require_local(cluster_uuid: str, segments: Collection[Segment]) -> None:
    """Request the segments that are only at destinations, and raise ConflictError."""
    remote = ChangeSegment.of(cluster_uuid, segments).fetchable()
    if not remote.exists():
        return
    remote.update(wanted_here=True)
    copies = SegmentCopy.objects.usable().filter(changesegment__in=remote)
    destinations = list(Destination.objects.filter(segment_copies__in=copies))
    text = say("The change log is being copied to the panel's disk.")
    if destinations and all(destination.code for destination in destinations):
        text = say(
            "The change log is at the destination {place}: {why}",
            place=destinations[0].name,
            why=Text.from_json(destinations[0].reason),
        )
    raise ConflictError(
        text, code=LOG_DOWNLOADING, advice=say("Try again in a moment.")
    )


def discard_damaged(cluster_uuid: str, segment: Segment) -> None:
    """Let a copy replace a damaged file; without one, the log has a gap."""
    usable = SegmentCopy.objects.usable()
    copied = ChangeSegment.of(cluster_uuid, [segment]).filter(copies__in=usable)
    if not copied.update(is_here=False, wanted_here=True):
        mark_damaged(cluster_uuid, [segment])
        keep_parts(cluster_uuid, segment)


def keep_parts(cluster_uuid: str, lost: Segment) -> None:
    """Cancel the deletion of the files that were merged into one that is lost."""
    rows = ChangeSegment.objects.filter(cluster_uuid=cluster_uuid)
    deleted = (row.segment for row in rows.exclude(deleted_at=None).only("name"))
    ChangeSegment.of(cluster_uuid, filter(lost.contains, deleted)).update(
        deleted_at=None
    )


@transaction.atomic
def mark_damaged(cluster_uuid: str, segments: Iterable[Segment]) -> None:
    ChangeSegment.of(cluster_uuid, segments).update(is_damaged=True, wanted_here=False)
    record_damage_gap(cluster_uuid)


def record_if_lost(row: ChangeSegment) -> None:
    if ChangeSegment.objects.filter(pk=row.pk, deleted_at=None).lost().exists():
        record_damage_gap(row.cluster_uuid)


def record_damage_gap(cluster_uuid: str) -> None:
    """Raise the warning `change_log_gap`."""
    ChangeRecorder.of(cluster_uuid).update(
        gap_at=timezone.now(), gap_reason=GapReason.DAMAGED
    )
