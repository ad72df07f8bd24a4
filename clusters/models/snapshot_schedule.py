"""The snapshot interval and retention rule of a cluster."""

from typing import ClassVar

from django.db import models
from django.utils.translation import gettext_lazy as _

from clusters.core.backups.retention import RetentionRule
from clusters.models.cluster import Cluster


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

    @property
    def rule(self) -> RetentionRule:
        return RetentionRule(hourly=self.hourly, daily=self.daily, weekly=self.weekly)
