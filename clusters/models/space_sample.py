"""Samples of a cluster's database size over time."""

from typing import ClassVar

from django.db import models
from django.utils.translation import gettext_lazy as _

from clusters.models.cluster import Cluster


class SpaceSample(models.Model):
    """One size sample.

    `every` is its resolution in seconds (see `RESOLUTIONS`); finer ones expire sooner.
    """

    cluster = models.ForeignKey(
        Cluster,
        on_delete=models.CASCADE,
        related_name="space_samples",
        verbose_name=_("cluster"),
    )
    every = models.PositiveIntegerField()
    at = models.DateTimeField(_("at"))
    size = models.BigIntegerField()
    in_use = models.BigIntegerField()

    class Meta:
        ordering: ClassVar = ["at"]
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["cluster", "every", "at"], name="space_sample_once_in_its_time"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.at} {self.size}"
