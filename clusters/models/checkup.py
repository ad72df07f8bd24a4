"""The evidence for a cluster's check-up, and the items that users dismissed."""

from typing import ClassVar

from django.db import models

from clusters.core.advice.evidence import Evidence
from clusters.models.cluster import Cluster


class CheckupEvidence(models.Model):
    """The values that a worker last collected, as a core.advice.evidence.Evidence.

    `generation` is that of the cluster at `started_at`, the latest attempt.
    """

    cluster = models.OneToOneField(
        Cluster,
        primary_key=True,
        on_delete=models.CASCADE,
        related_name="checkup_evidence",
    )
    values = models.JSONField(default=dict)
    generation = models.PositiveIntegerField()
    started_at = models.DateTimeField()
    collected_at = models.DateTimeField(null=True)
    due_at = models.DateTimeField()

    def __str__(self) -> str:
        return str(self.cluster)

    @classmethod
    def read(cls, cluster: Cluster) -> Evidence:
        """Return the cluster's evidence, which is empty until the first collection."""
        row = cls.objects.filter(cluster=cluster).first()
        return Evidence.from_json(row.values) if row else Evidence()


class CheckupDismissal(models.Model):
    """A dismissed item, with the fingerprint and severity that it had then."""

    cluster = models.ForeignKey(
        Cluster, on_delete=models.CASCADE, related_name="checkup_dismissals"
    )
    code = models.CharField(max_length=40)
    fingerprint = models.CharField(max_length=16)
    severity = models.CharField(max_length=10)
    dismissed_by = models.CharField(max_length=150)
    dismissed_at = models.DateTimeField()

    class Meta:
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["cluster", "code"], name="checkup_item_dismissed_once"
            ),
        ]

    def __str__(self) -> str:
        return self.code
