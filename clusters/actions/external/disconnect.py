"""Disconnect an external cluster: the panel forgets it, and it keeps running."""

from collections.abc import Sequence
from typing import Any

from clusters.actions.external.migrated_source import warn_of_uncopied_writes
from clusters.actions.lookup import find_cluster, require_generation
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action
from clusters.actions.submission import (
    Actor,
    concurrent_change_error,
    get_active_operation,
    require_no_migration_running,
    run_idempotent,
)
from clusters.core.errors import Problem, SpecError
from clusters.core.migration.rules import UNCOPIED, USERS_UNCOPIED
from clusters.core.spec import SafetySnapshot
from clusters.core.text import say
from clusters.models import ClusterMigration, ExternalCluster, Operation
from clusters.models.guards.takeovers import find_new_manager, require_not_taken_over
from clusters.models.operation import OperationKind


def is_disconnect(actor: Actor, name: str) -> bool:
    """Return whether a request to delete the cluster is, or repeats, a disconnect."""
    earlier = Operation.objects.filter(actor_name=actor.name, idempotency_key=actor.key)
    if actor.key and (repeated := earlier.first()):
        return repeated.kind == OperationKind.DISCONNECT
    is_external = ExternalCluster.objects.filter(cluster__name=name).exists()
    return is_external or bool(find_new_manager(name))


@action("cluster.disconnect", Policy.CHANGE_CLUSTER, cluster="name")
def disconnect_cluster(
    actor: Actor,
    name: str,
    *,
    confirm: str,
    generation: int | None = None,
    snapshot: bool = False,
    accept: Sequence[str] = (),
) -> Operation:
    """Delete the endpoints and credentials, and keep the snapshots.

    The cluster is only contacted with `snapshot`, for a final one, or as a migration's
    source. It may also be one that another panel has taken over.
    """
    if confirm != name:
        text = say("Type {name} to confirm: it will be disconnected.", name=name[:60])
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
    kind = OperationKind.DISCONNECT
    snapshot_option = {"copies_first": SafetySnapshot.TRY.value} if snapshot else {}
    request: dict[str, Any] = {"name": name, **snapshot_option}
    if accepted := [code for code in (UNCOPIED, USERS_UNCOPIED) if code in accept]:
        request["accept"] = accepted  # for a retry

    def submit() -> Operation:
        cluster = find_cluster(name)
        require_generation(cluster, generation)
        if cluster.is_managed and not cluster.taken_over_by:  # created meanwhile
            raise concurrent_change_error(name)
        if snapshot:
            require_not_taken_over(name)
        for row in ClusterMigration.objects.filter(source=cluster):
            require_no_migration_running(row)  # it needs the source's credentials
            warn_of_uncopied_writes(actor, name, accept)
        running = get_active_operation(name)
        return start_preempting(actor, kind, cluster, request, running)

    return run_idempotent(actor, kind, request, submit)
