"""The state changes of a cluster, its members and its hosts."""

from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from django.db.models import Q

from clusters.models import Cluster, Member, StateTransition
from clusters.models.transition import NOT_SERVING


@dataclass(frozen=True, kw_only=True, slots=True)
class TransitionRow:
    """A new status, with the code of its problem if there is one."""

    id: int
    at: datetime
    subject: Literal["cluster", "member", "host"]
    name: str
    status: str
    code: str


def recent_transitions(name: str, limit: int) -> list[TransitionRow]:
    """Return the newest first. Those of hosts begin at the cluster's creation."""
    cluster = Cluster.objects.filter(name=name)
    on_hosts = Q(
        host__in=Member.objects.filter(cluster__name=name).values("host"),
        at__gte=cluster.values("created_at"),
    )
    rows = StateTransition.objects.filter(Q(cluster__in=cluster) | on_hosts)
    columns = ("pk", "at", "member_name", "host__name", "status", "code")
    newest = rows.order_by("-pk").values_list(*columns)[:limit]
    return [
        TransitionRow(
            id=pk,
            at=at,
            subject="member" if member else "host" if host else "cluster",
            name=member or host or name,
            status=code if code == NOT_SERVING else status,
            code="" if code == NOT_SERVING else code,
        )
        for pk, at, member, host, status, code in newest
    ]
