"""The log of who allowed or withdrew maintenance of an external cluster."""

from typing import ClassVar

from django.db import models
from django.db.models.functions import Now

from clusters.models.external import ExternalCluster
from clusters.models.operation import Via


class MaintenanceChange(models.Model):
    """One change of `ExternalCluster.allows_maintenance`."""

    external = models.ForeignKey(
        ExternalCluster, on_delete=models.CASCADE, related_name="maintenance_changes"
    )
    is_allowed = models.BooleanField()
    actor_name = models.CharField(max_length=150)
    via = models.CharField(max_length=10, choices=Via.choices)
    at = models.DateTimeField(db_default=Now())

    class Meta:
        ordering: ClassVar = ["-pk"]
        default_permissions = ()

    def __str__(self) -> str:
        return f"{self.external_id} #{self.pk}"
