"""The snapshot interval and retention rule of a cluster."""

from datetime import datetime, timedelta
from typing import ClassVar

from django.db import models
from django.utils import timezone
from django.utils.translation import gettext_lazy as _

from clusters.core.backups.change_log import (
    DEFAULT_UPLOAD_SECONDS,
    DEFAULT_WINDOW_HOURS,
)
from clusters.core.backups.retention import RetentionRule
from clusters.core.clock import MAX_SKEW
from clusters.models.cluster import Cluster
from clusters.models.snapshot import Snapshot


class SnapshotSchedule(models.Model):
    """One cluster's schedule. Without one, nothing is taken or deleted."""

    cluster = models.OneToOneField(
        Cluster,
        primary_key=True,
        on_delete=models.CASCADE,
        related_name="snapshot_schedule",
        verbose_name=_("cluster"),
    )
    hours = models.PositiveSmallIntegerField(_("every (hours)"), default=1)
    hourly = models.PositiveSmallIntegerField(
        _("hours kept"), default=RetentionRule().hourly
    )
    daily = models.PositiveSmallIntegerField(
        _("days kept"), default=RetentionRule().daily
    )
    weekly = models.PositiveSmallIntegerField(
        _("weeks kept"), default=RetentionRule().weekly
    )
    continuous = models.BooleanField(
        _("continuous backup"), default=False, db_default=False
    )
    window_hours = models.PositiveSmallIntegerField(
        _("restore window (hours)"),
        default=DEFAULT_WINDOW_HOURS,
        db_default=DEFAULT_WINDOW_HOURS,
    )
    upload_seconds = models.PositiveSmallIntegerField(
        _("upload interval (seconds)"),
        default=DEFAULT_UPLOAD_SECONDS,
        db_default=DEFAULT_UPLOAD_SECONDS,
    )
    # After a change that keeps less of the change log, none expires before this time.
    keeps_log_until = models.FloatField(default=0, db_default=0, editable=False)
    # When a user last saved it, in seconds since 1970. The snapshot folder records it
    # too, which reveals a database that was restored from an older backup.
    version = models.FloatField(default=0, editable=False)
    is_stale = models.BooleanField(default=False, editable=False)

    class Meta:
        ordering: ClassVar = ["cluster"]
        verbose_name = _("snapshot schedule")
        verbose_name_plural = _("snapshot schedules")

    def __str__(self) -> str:
        return str(self.cluster)

    def find_due_time(self) -> datetime | None:
        """Return when the next snapshot is due, or None for at once."""
        snapshots = Snapshot.taken.postponing_schedule().filter(
            cluster_uuid=str(self.cluster.pk)
        )
        return self.get_due_time(snapshots.aggregate(at=models.Max("taken_at"))["at"])

    def get_due_time(self, last: datetime | None) -> datetime | None:
        """Return the same, given the time of the last snapshot.

        The first is due one interval after a create, and at once after a connect or a
        takeover.
        """
        cluster = self.cluster
        if cluster.epoch:
            last = last if last and last >= cluster.created_at else None
        elif last is None and cluster.is_managed:
            is_plausible = cluster.created_at < timezone.now() + timedelta(
                seconds=MAX_SKEW
            )
            last = cluster.created_at if is_plausible else None
        return last + timedelta(hours=self.hours) if last else None

    @property
    def rule(self) -> RetentionRule:
        return RetentionRule(hourly=self.hourly, daily=self.daily, weekly=self.weekly)
