"""The move of an external cluster's data into a managed cluster."""

import uuid
from typing import ClassVar

from django.db import models
from django.utils import timezone

from clusters.models.cluster import Cluster
from clusters.models.operation import Operation


class ClusterMigration(models.Model):
    """A source and its target. It outlives the source's connection.

    `operation` is the last rehearsal or cut-over. `rehearsal` and `proof` are those of
    core.migration.results. `switched_at` and both revisions are stored with the
    target's restored definition: the snapshot's revision, and the target's first one.

    `late_writes` has the source's writes after that and up to `checked_revision`, by
    key. With `has_unlisted_writes`, there were more than it lists. `is_source_reset`
    and `is_target_reset` end copying for good: that cluster lost the cut-over's data.
    """

    id = models.UUIDField(primary_key=True, default=uuid.uuid4, editable=False)
    source = models.OneToOneField(
        Cluster, null=True, on_delete=models.SET_NULL, related_name="migration_out"
    )
    source_name = models.CharField(max_length=40)
    target = models.OneToOneField(
        Cluster, on_delete=models.CASCADE, related_name="migration_in"
    )
    operation = models.ForeignKey(
        Operation, null=True, on_delete=models.SET_NULL, related_name="+"
    )
    rehearsal = models.JSONField(null=True)
    proof = models.JSONField(null=True)
    switched_at = models.DateTimeField(null=True)
    source_revision = models.PositiveBigIntegerField(default=0)
    target_revision = models.PositiveBigIntegerField(default=0)
    checked_revision = models.PositiveBigIntegerField(default=0)
    late_writes = models.JSONField(default=dict)
    has_unlisted_writes = models.BooleanField(default=False)
    is_source_reset = models.BooleanField(default=False, db_default=False)
    is_target_reset = models.BooleanField(default=False, db_default=False)
    created_at = models.DateTimeField(default=timezone.now)

    class Meta:
        default_permissions: ClassVar = ()

    def __str__(self) -> str:
        return f"{self.source_name} → {self.target}"
