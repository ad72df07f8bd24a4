"""Record reads of members' logs, which a client repeats while it follows them."""

from datetime import timedelta

from clusters.actions.audit.entries import Requester, build_entry, save_if_possible
from clusters.models import AuditEntry, Cluster

REPEAT_AFTER = timedelta(minutes=10)
_IDENTITY = (
    *("user_name", "token_name", "address", "via"),
    *("action", "cluster_id", "target", "outcome"),
)


def record_log_read(actor: Requester, cluster: Cluster, target: str) -> None:
    """Record a read of members' logs, unless the same one was recorded recently.

    It proceeds without an entry on a full disk, which the logs help to diagnose.
    """
    entry = build_entry(actor, "logs.read", target=target, cluster=cluster)
    same = {name: getattr(entry, name) for name in _IDENTITY}
    if not AuditEntry.objects.filter(**same, at__gt=entry.at - REPEAT_AFTER).exists():
        save_if_possible(entry)
