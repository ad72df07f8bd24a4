"""The revisions that health checks saw, with their times."""

from typing import ClassVar

from django.db import models
from django.utils import timezone

from clusters.core.health.revision_times import RevisionTimes, Sighting
from clusters.models.cluster import Cluster
from clusters.models.observation import Observation


class RevisionTime(models.Model):
    """A `Sighting`.

    A cluster's latest one has no `expires_at`. Its `until` is in the cluster's
    observation, so that a check that sees no change writes no row.
    """

    cluster = models.ForeignKey(Cluster, on_delete=models.CASCADE, db_index=False)
    etcd_id = models.CharField(max_length=16)
    lineage = models.FloatField()
    revision = models.BigIntegerField()
    since = models.FloatField()
    until = models.FloatField()
    expires_at = models.FloatField(null=True)

    class Meta:
        default_permissions = ()
        indexes: ClassVar = [
            models.Index(fields=["cluster", "expires_at"], name="revision_time_expiry")
        ]

    def __str__(self) -> str:
        return f"{self.revision} {self.since}"

    def to_sighting(self, until: float = 0) -> Sighting:
        return Sighting(
            etcd_id=self.etcd_id,
            lineage=self.lineage,
            revision=self.revision,
            since=self.since,
            until=max(self.until, until),
        )

    @classmethod
    def read(cls, cluster: Cluster) -> RevisionTimes:
        observation = Observation.objects.filter(cluster=cluster).first()
        facts = observation.cluster_facts if observation else {}
        rows = list(cls.objects.filter(cluster=cluster).order_by("pk"))
        sightings = [row.to_sighting() for row in rows]
        if rows and rows[-1].revision == facts.get("timed_revision"):
            sightings[-1] = rows[-1].to_sighting(facts["probed_at"])
        return RevisionTimes(sightings)

    @classmethod
    def find_latest(cls, name: str) -> Sighting | None:
        row = cls.objects.filter(cluster__name=name, expires_at=None).first()
        return row.to_sighting() if row else None

    @classmethod
    def save_until(cls, cluster: Cluster) -> None:
        """Store the latest sighting's `until`, before the observation is deleted."""
        for latest in cls.read(cluster).sightings[-1:]:
            cls.objects.filter(cluster=cluster, expires_at=None).update(
                until=latest.until
            )

    @classmethod
    def delete_expired(cls) -> None:
        # Naming the clusters lets the database use the index.
        own = cls.objects.filter(cluster__in=Cluster.objects.values("pk"))
        own.filter(expires_at__lt=timezone.now().timestamp()).delete()
