"""History of state changes of clusters, members, hosts and discovery stores."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, ClassVar

from django.db import models
from django.db.models.functions import Now

from clusters.models.cluster import Cluster
from clusters.models.host import Host
from clusters.models.store import Store

RETENTION = timedelta(days=30)
NOT_SERVING = "not_serving"


def transition_code(facts: Mapping[str, Any]) -> str:
    """Return the problem code. A member that runs without serving may have no cause."""
    is_voting = facts.get("role") == "voter" and "raft_index" in facts
    fallback = NOT_SERVING if is_voting and not facts.get("serves") else ""
    return str(facts.get("code") or facts.get("cause") or fallback)[:60]


class StateTransition(models.Model):
    """A change of status or problem code, written with the observation that found it.

    `previous_status` is empty for a first observation. A member is stored by cluster
    and name, so that its history outlives its removal.
    """

    cluster = models.ForeignKey(
        Cluster, null=True, on_delete=models.CASCADE, related_name="transitions"
    )
    member_name = models.CharField(max_length=130, blank=True)
    host = models.ForeignKey(
        Host, null=True, on_delete=models.CASCADE, related_name="transitions"
    )
    store = models.ForeignKey(
        Store, null=True, on_delete=models.CASCADE, related_name="transitions"
    )
    previous_status = models.CharField(max_length=20, blank=True)
    status = models.CharField(max_length=20)
    code = models.CharField(max_length=60, blank=True)
    at = models.DateTimeField(db_default=Now(), db_index=True)

    class Meta:
        ordering: ClassVar = ["id"]

    def __str__(self) -> str:
        return f"{self.previous_status} → {self.status}"

    @classmethod
    def delete_expired(cls) -> None:
        cls.objects.filter(at__lt=Now() - RETENTION).delete()
