"""The database index of all snapshots."""

import uuid
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from typing import ClassVar, Self

from django.db import models
from django.db.models.functions import Coalesce
from django.utils import timezone
from django.utils.dateparse import parse_datetime
from django.utils.translation import gettext_lazy as _

from clusters.core.backups.manifest import Manifest, SnapshotReason, get_snapshot_id
from clusters.core.backups.retention import ANALYSIS_SECONDS, RetentionEntry
from clusters.core.clock import MAX_SKEW
from clusters.models.availability import SnapshotQuerySet, is_here, is_on_disk

# The disk cap would otherwise evict a fetched snapshot before anybody can download it.
_UNCAPPED_AFTER_FETCH = timedelta(hours=1)
# A disk that damages every new file must not cause one snapshot after another.
_PAUSE_AFTER_LOSS = timedelta(minutes=10)
# The order in which a cluster's snapshots were taken, whatever the clock showed.
ORDER = Coalesce("ordered_at", "taken_at")
# The snapshots that can count as a cluster's newest backup.
IS_BACKUP = models.Q(is_point_in_time=False, is_for_analysis=False)
# Those that are deleted soon, and therefore are not copied to destinations.
STAYS_LOCAL = models.Q(is_for_analysis=True, pinned=False)


class _Snapshots(SnapshotQuerySet["Snapshot"]):
    """The queryset of both managers, `objects` and `taken`."""

    def plausible(self) -> Self:
        """Leave out those with a time in the future, whose age is unknown."""
        return self.filter(taken_at__lte=timezone.now() + timedelta(seconds=MAX_SKEW))

    def postponing_schedule(self) -> Self:
        """Select those from which the next scheduled snapshot is counted."""
        limit = timezone.now() - _PAUSE_AFTER_LOSS
        lost = self.lost().filter(taken_at__lt=limit, deleted_at=None)
        return self.plausible().exclude(pk__in=lost)

    def copyable(self) -> Self:
        """Select the local files that every destination should have."""
        return self.here().filter(~STAYS_LOCAL, deleted_at=None)


_Manager = models.Manager.from_queryset(_Snapshots)


class _TakenManager(_Manager["Snapshot"]):
    """The snapshots that `IS_BACKUP` selects."""

    def get_queryset(self) -> _Snapshots:
        return super().get_queryset().filter(IS_BACKUP)


def of_last_cluster(rows: models.QuerySet[Snapshot]) -> models.QuerySet[Snapshot]:
    """Narrow the snapshots of one name to those of the last cluster that had it.

    It sorts by `taken_at`, because after a wrong clock ORDER stays in the future.
    """
    by_time = rows.order_by("-taken_at", "-pk").values_list("cluster_uuid", flat=True)
    now = timezone.now() + timedelta(seconds=MAX_SKEW)
    last = by_time.filter(taken_at__lte=now).first() or by_time.first()
    return rows.filter(cluster_uuid=last or "")


class Snapshot(models.Model):
    """The index row of one manifest. The snapshot folder is the source of truth.

    User changes flow from the row to the folder, and `is_settled` is set once they are
    applied. A row with `deleted_at` is hidden, and is removed with its files.
    clusters/models/availability.py says where an intact file is.
    """

    id = models.UUIDField(_("ID"), primary_key=True, editable=False)
    key = models.CharField(_("file"), max_length=201, unique=True)
    cluster_uuid = models.CharField(max_length=100)
    cluster_name = models.CharField(_("cluster"), max_length=100)
    taken_at = models.DateTimeField(_("taken"))
    # Replaces `taken_at` in ORDER if that is not after the previous snapshot's.
    ordered_at = models.DateTimeField(null=True, editable=False)
    revision = models.BigIntegerField(_("revision"))
    size = models.BigIntegerField(_("size"))
    manifest = models.JSONField(_("manifest"))
    pinned = models.BooleanField(_("pinned"), default=False)
    # When a test restore last succeeded; read it as `verified_at`.
    proven_at = models.DateTimeField(_("verified"), null=True)
    deleted_at = models.DateTimeField(null=True, editable=False)
    is_settled = models.BooleanField(default=True, editable=False)
    # Its files are in the panel's folder, not only at a destination.
    is_here = models.BooleanField(default=True, editable=False)
    wanted_here = models.BooleanField(default=False, editable=False)
    # When it was last downloaded from a destination.
    fetched_at = models.DateTimeField(null=True, editable=False)
    is_point_in_time = models.BooleanField(
        default=False, db_default=False, editable=False
    )
    is_for_analysis = models.BooleanField(
        default=False, db_default=False, editable=False
    )

    objects = _Manager()
    taken = _TakenManager()

    class Meta:
        ordering: ClassVar = [ORDER.desc(), "-revision"]
        verbose_name = _("snapshot")
        verbose_name_plural = _("snapshots")
        indexes: ClassVar = [
            models.Index(fields=["cluster_uuid", "-taken_at"], name="snapshot_newest"),
        ]

    def __str__(self) -> str:
        return self.key

    @property
    def verified_at(self) -> datetime | None:
        return self.proven_at

    def to_retention_entry(
        self, *, in_use: bool = False, is_lost: bool = False
    ) -> RetentionEntry:
        """Return the fields that retention rules need."""
        since = timezone.now() - _UNCAPPED_AFTER_FETCH
        is_uncapped = self.fetched_at is not None and self.fetched_at > since
        expires_at = self.manifest.get("rewind", {}).get("expires_at", 0)
        if self.is_for_analysis and not self.pinned:  # it must displace no backup
            is_uncapped, expires_at = True, self.taken_at.timestamp() + ANALYSIS_SECONDS
        if self.manifest.get("expires_at") and not self.pinned:  # nor must this one
            is_uncapped, expires_at = True, self.manifest["expires_at"]
        return RetentionEntry(
            key=self.key,
            at=self.taken_at.timestamp(),
            order=(self.ordered_at or self.taken_at).timestamp(),
            expires_at=expires_at,
            reason=SnapshotReason.parse(self.manifest.get("reason")),
            after_writes=self.manifest.get("after_writes", False),
            keys=self.manifest.get("keys", 0),
            keys_dropped_at=self.manifest.get("keys_dropped_at", 0),
            in_use=in_use,
            size=self.size if is_on_disk(self) and not is_uncapped else 0,
            pinned=self.pinned,
            verified=self.verified_at is not None,
            is_damaged=is_lost or (is_on_disk(self) and not is_here(self)),
        )

    as_taken = to_retention_entry  # its released name

    @classmethod
    def copyable(cls) -> SnapshotQuerySet[Snapshot]:
        """Select the local files that every destination should have."""
        return cls.objects.copyable()

    @staticmethod
    def id_of(key: str) -> uuid.UUID:
        return get_snapshot_id(key)

    @classmethod
    def of(cls, key: str, manifest: Manifest) -> Self:
        is_point_in_time = manifest.reason == SnapshotReason.POINT_IN_TIME
        order = 0 if is_point_in_time else manifest.branch.order
        return cls(
            ordered_at=datetime.fromtimestamp(order, UTC) if order else None,
            id=cls.id_of(key),
            key=key,
            cluster_uuid=manifest.cluster_uuid,
            cluster_name=manifest.cluster,
            # The microseconds order snapshots that were taken in the same second.
            taken_at=datetime.fromisoformat(manifest.taken_at).replace(
                microsecond=manifest.sequence
            ),
            revision=manifest.revision,
            size=manifest.size,
            manifest=manifest.as_json(),
            pinned=manifest.pinned,
            is_point_in_time=is_point_in_time,
            is_for_analysis=manifest.reason == SnapshotReason.ANALYSIS,
            proven_at=parse_datetime(manifest.verified_at),
        )


def find_lost_keys(rows: Iterable[Snapshot]) -> set[str]:
    ids = [row.pk for row in rows if not is_here(row)]
    return set(Snapshot.objects.filter(pk__in=ids).lost().values_list("key", flat=True))
