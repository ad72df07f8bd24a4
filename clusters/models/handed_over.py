"""What a cluster that was handed over still occupies on its hosts."""

from collections.abc import Iterable
from typing import ClassVar, Self

from django.db import models

from clusters.core.takeover.records import NOBODY, TakeoverRecord, epoch_at
from clusters.models.cluster import Cluster
from clusters.models.host import Host
from clusters.models.operation import Operation, OperationKind
from clusters.models.step import StepRecord, StepState


class HandedOverCluster(models.Model):
    """A disconnected cluster that has members or data on one host.

    The row reserves the name and ports until the host has neither. It mirrors the
    host's `record`: a check of the host restores either one from the other.
    """

    host = models.ForeignKey(Host, on_delete=models.CASCADE, related_name="handed_over")
    name = models.CharField(max_length=40, db_index=True)
    installation = models.CharField(max_length=36)
    epoch = models.PositiveBigIntegerField()
    creators = models.JSONField(default=list)
    ports = models.JSONField(default=list)

    class Meta:
        ordering: ClassVar = ["name"]
        default_permissions = ()
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["host", "name"], name="handed_over_once_on_a_host"
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def record(self) -> TakeoverRecord:
        return TakeoverRecord(
            epoch=self.epoch,
            manager=NOBODY,
            installation=self.installation,
            cluster=self.name,
            creators=tuple(self.creators),
            ports=tuple(self.ports),
        )

    @classmethod
    def from_record(cls, host: Host, record: TakeoverRecord) -> Self:
        """Return an unsaved row."""
        return cls(
            host=host,
            name=record.cluster,
            installation=record.installation,
            epoch=record.epoch,
            creators=list(record.creators),
            ports=list(record.ports),
        )

    @classmethod
    def planned_by(cls, operation: Operation) -> list[Self]:
        """Return the unsaved rows of a hand-over, also for hosts with only old data."""
        cluster = Cluster.objects.get(operations=operation)
        spec = cluster.to_spec()
        creates = cluster.operations.filter(kind=OperationKind.CREATE)
        creators = {*cluster.adopted.get("creators", ()), *(str(o.pk) for o in creates)}
        names = {*spec.hosts, *(old.host for old in spec.old_data)}
        epoch = max(epoch_at(operation.created_at.timestamp()), cluster.epoch + 1)
        return [
            cls(
                host=host,
                name=cluster.name,
                installation=cluster.owner_label,
                epoch=epoch,
                creators=sorted(creators),
                ports=[
                    p for m in spec.on(host.name) for p in (m.client_port, m.peer_port)
                ],
            )
            for host in Host.objects.filter(name__in=names)
        ]

    @classmethod
    def ports_on(cls, hosts: Iterable[Host | int]) -> dict[int, str]:
        """Return the cluster names by reserved port."""
        rows = cls.objects.filter(host__in=hosts).values_list("name", "ports")
        return {port: name for name, ports in rows for port in ports}


def get_handed_over_uuids() -> set[str]:
    """Return the clusters that were handed over, and not taken back and deleted.

    They may still run, so their snapshots and saved CA keys stay.
    """
    steps = StepRecord.objects.filter(
        operation__kind__in=(OperationKind.DISCONNECT, OperationKind.DELETE),
        state=StepState.SUCCEEDED,
        result__has_key="is_handed_over",
    )
    results = steps.order_by("operation__created_at").values_list("result", flat=True)
    last = {result["cluster_uuid"]: result["is_handed_over"] for result in results}
    return {cluster for cluster, is_handed_over in last.items() if is_handed_over}
