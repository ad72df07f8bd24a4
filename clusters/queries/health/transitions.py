"""The state changes of a cluster, its members and its hosts."""

from dataclasses import dataclass
from datetime import datetime
from typing import Literal
from uuid import UUID

from django.db.models import OuterRef, Q, Subquery

from clusters.core.operations.kinds import select_kinds
from clusters.models import Cluster, Member, Operation, StateTransition
from clusters.models.transition import NOT_SERVING

_DISRUPTIVE_KINDS = select_kinds(lambda rules: rules.is_disruptive)


@dataclass(frozen=True, kw_only=True, slots=True)
class TransitionRow:
    """A new status, with the code of its problem if there is one.

    `operation` was changing the cluster at that time, as by restarting its members.
    """

    id: int
    at: datetime
    subject: Literal["cluster", "member", "host"]
    name: str
    status: str
    code: str
    operation: UUID | None


def recent_transitions(name: str, limit: int) -> list[TransitionRow]:
    """Return the newest first. Those of hosts begin at the cluster's creation."""
    cluster = Cluster.objects.filter(name=name)
    on_hosts = Q(
        host__in=Member.objects.filter(cluster__name=name).values("host"),
        at__gte=cluster.values("created_at"),
    )
    rows = StateTransition.objects.filter(Q(cluster__in=cluster) | on_hosts)
    columns = ("pk", "at", "member_name", "host__name", "status", "code")
    running = Operation.objects.filter(
        Q(finished_at=None) | Q(finished_at__gte=OuterRef("at")),
        Q(paused_at=None) | Q(paused_at__gte=OuterRef("at")),
        cluster=OuterRef("cluster"),
        kind__in=_DISRUPTIVE_KINDS,
        started_at__lte=OuterRef("at"),
    )
    latest = StateTransition.objects.filter(pk__in=rows.order_by("-pk")[:limit])
    during = Subquery(running.values("pk")[:1])
    newest = latest.order_by("-pk").values_list(*columns, during)
    return [
        TransitionRow(
            id=pk,
            at=at,
            subject="member" if member else "host" if host else "cluster",
            name=member or host or name,
            status=code if code == NOT_SERVING else status,
            code="" if code == NOT_SERVING else code,
            operation=operation,
        )
        for pk, at, member, host, status, code, operation in newest
    ]
