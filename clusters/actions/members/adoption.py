"""Replace an outdated cluster definition with that of the running members."""

from django.db import transaction

from clusters.actions.audit import subjects
from clusters.actions.lookup import find_cluster, require_unsplit
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.stored_definition import store_definition, with_known_cas
from clusters.actions.submission import (
    Actor,
    get_active_operation,
    require_idle,
)
from clusters.core.errors import ConflictError
from clusters.core.members.outdated import OutdatedDefinition
from clusters.core.text import say
from clusters.models import Cluster, Observation
from clusters.models.operation import READ_ONLY_KINDS


@atomic_action(
    "cluster.adopt_members",
    Policy.CHANGE_MANAGED_CLUSTER,
    subjects.cluster,
    always=True,
)
def adopt_members(actor: Actor, name: str, *, fingerprint: str = "") -> Cluster:
    """Store the members, volumes, IDs, version and options found at the last check.

    No member is touched. `fingerprint` identifies the differences that the user saw;
    ConflictError if they have changed since. CAs that the panel lacks are not adopted,
    and must be replaced next.
    """
    with transaction.atomic():
        cluster = Cluster.objects.select_for_update().get(pk=find_cluster(name).pk)
        require_unsplit(cluster)
        outdated = _get_confirmed_differences(cluster, fingerprint)
        running = get_active_operation(name)
        if running is not None and running.kind not in READ_ONLY_KINDS:
            require_idle(name)
        store_definition(cluster, with_known_cas(cluster, outdated))
    return cluster


def _get_confirmed_differences(
    cluster: Cluster, fingerprint: str
) -> OutdatedDefinition:
    outdated = Observation.outdated(cluster)
    if outdated is None:
        raise ConflictError(
            say("The last check of {name} found nothing to adopt.", name=cluster.name),
            code="nothing_to_adopt",
        )
    if fingerprint not in {"", outdated.fingerprint}:
        raise ConflictError(
            say("The differences have changed since they were shown."),
            code="changed_meanwhile",
            advice=say("Reload the cluster, then try again."),
        )
    return outdated
