"""Remove a host from the panel."""

from collections.abc import Sequence

from django.db import transaction
from django.db.models import F

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import subjects
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.models import Cluster, Host
from clusters.queries.hosts.status import find_host
from clusters.queries.hosts.usage import (
    find_removal_conflict,
    find_removal_warning,
    get_retained_data,
)


@atomic_action("host.remove", Policy.MANAGE_HOSTS, subjects.host)
def remove_host(actor: Actor, name: str, *, accept: Sequence[str] = ()) -> None:
    """Remove a host and its credentials, without contacting the machine.

    Raises ConflictError while it has members or an operation needs it, and for the
    retained data of former members unless `host_has_data` is accepted. The members of
    deleted clusters need that acceptance too.
    """
    with transaction.atomic():
        # Requests that place members lock the same row.
        host = find_host(name, Host.objects.select_for_update())
        if conflict := find_removal_conflict(host, accept):
            raise conflict
        if warning := find_removal_warning(host):
            require_accepted([warning], accept)
        names = {data.cluster for data in get_retained_data(host)}
        for cluster in Cluster.objects.filter(name__in=names).select_for_update():
            _forget_data(cluster, host)
        host.delete()


def _forget_data(cluster: Cluster, host: Host) -> None:
    remaining = [old for old in cluster.old_data if old["host"] != host.name]
    Cluster.objects.filter(pk=cluster.pk).update(
        old_data=remaining, generation=F("generation") + 1
    )
