"""Allow or withdraw maintenance of an external cluster."""

from django.db import transaction

from clusters.actions.audit import subjects
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.models import ExternalCluster, MaintenanceChange
from clusters.queries.external.maintenance import find_maintainable


@atomic_action("cluster.allow_maintenance", Policy.CHANGE_CLUSTER, subjects.connection)
def set_maintenance_allowed(actor: Actor, name: str, *, allowed: bool) -> None:
    """Store the permission and who changed it; nothing is run. Idempotent.

    After a withdrawal, an operation in progress fails before its next change.
    """
    with transaction.atomic():
        external = find_maintainable(name)
        rows = ExternalCluster.objects.filter(pk=external.pk)
        if rows.exclude(allows_maintenance=allowed).update(allows_maintenance=allowed):
            MaintenanceChange.objects.create(
                external=external,
                is_allowed=allowed,
                actor_name=actor.name,
                via=actor.via,
            )
