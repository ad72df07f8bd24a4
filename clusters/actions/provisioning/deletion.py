"""Delete clusters."""

from collections.abc import Collection, Sequence
from functools import partial
from typing import Any

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import subjects
from clusters.actions.audit.decorators import Arguments
from clusters.actions.external.disconnect import disconnect_cluster, is_disconnect
from clusters.actions.lookup import find_cluster, require_generation
from clusters.actions.operations.cancellation import request_cancellation
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action
from clusters.actions.provisioning.dependents import preview_delete_problems
from clusters.actions.provisioning.store_usage import require_store_unused
from clusters.actions.submission import (
    Actor,
    concurrent_change_error,
    get_active_operation,
    run_idempotent,
)
from clusters.core.errors import (
    ConflictError,
    Problem,
    SpecError,
)
from clusters.core.names import is_dns_label
from clusters.core.provisioning.dependents import (
    CONTAINERS_ATTACHED,
    DATA_USED_ELSEWHERE,
)
from clusters.core.provisioning.final_snapshot import (
    advise_declining,
    decode_choice,
    encode_choice,
)
from clusters.core.text import join_sentences, say
from clusters.models import (
    Operation,
)
from clusters.models.clusters.formation import has_never_formed
from clusters.models.guards.protection import require_unprotected
from clusters.models.guards.takeovers import find_new_manager
from clusters.models.operation import OperationKind


def _get_delete_action_name(arguments: Arguments) -> str:
    is_external = subjects.connection(arguments).settings
    name = str(arguments["name"])
    is_taken_over = is_dns_label(name) and find_new_manager(name)
    return "cluster.disconnect" if is_external or is_taken_over else "cluster.delete"


@action(_get_delete_action_name, Policy.CHANGE_CLUSTER, cluster="name")
def delete_cluster(
    actor: Actor,
    name: str,
    *,
    confirm: str,
    generation: int | None = None,
    snapshot: bool | None = None,
    skip_unreachable: bool = False,
    accept: Sequence[str] = (),
) -> Operation:
    """Delete a cluster and all its data. `confirm` must be its name.

    A final snapshot is taken unless `snapshot` is False; if that fails, no data is
    removed. It expires unless `snapshot` is True.

    A running create is canceled instead, since its rollback removes the same objects.
    An automatic repair is preempted. With `skip_unreachable`, members and data on hosts
    that cannot be reached are left there. Other containers on its network are detached
    if `containers_attached` is accepted. An external cluster is only disconnected: it
    keeps its data, so it gets a snapshot only on request.
    """
    if is_disconnect(actor, name):
        return disconnect_cluster(
            actor,
            name,
            confirm=confirm,
            generation=generation,
            snapshot=bool(snapshot),
            accept=accept,
        )
    if confirm != name:
        text = say("Type {name} to confirm: its data will be deleted.", name=name[:60])
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
    if snapshot is None and not _needs_snapshot(actor, name):
        snapshot = False
    snapshot_option = encode_choice(snapshot=snapshot)
    skip_option = {"skip_unreachable": True} if skip_unreachable else {}
    request: dict[str, Any] = {"name": name, **snapshot_option, **skip_option}
    if accepted := [
        c for c in (CONTAINERS_ATTACHED, DATA_USED_ELSEWHERE) if c in accept
    ]:
        request["accept"] = accepted
    return run_idempotent(
        actor,
        OperationKind.DELETE,
        request,
        partial(_delete, actor, request, generation, accept),
    )


def _needs_snapshot(actor: Actor, name: str) -> bool:
    """A repeated request gets its first answer, since the cluster may be gone."""
    earlier = Operation.objects.filter(actor_name=actor.name, idempotency_key=actor.key)
    if actor.key and (repeated := earlier.first()):
        return decode_choice(repeated.request) is not False
    cluster = find_cluster(name)
    return not (cluster.is_store or has_never_formed(cluster))


def _delete(
    actor: Actor,
    request: dict[str, Any],
    generation: int | None,
    accept: Collection[str],
) -> Operation:
    cluster = find_cluster(request["name"])
    require_unprotected(cluster.name)
    require_generation(cluster, generation)
    if not cluster.is_managed:  # connected since the request began
        raise concurrent_change_error(cluster.name)
    if cluster.is_store:
        require_store_unused(cluster.name)
    require_accepted(preview_delete_problems(actor, cluster.name), accept)
    running = get_active_operation(cluster.name)
    if running is not None and running.rules.creates_cluster:
        if request.get("copies_first"):  # members may already have accepted writes
            raise ConflictError(
                say("No snapshot can be taken while the cluster is being created."),
                code="snapshot_during_create",
                advice=join_sentences(
                    say("Wait until the cluster is created."),
                    advise_declining(cluster.name),
                ),
            )
        if codes := request.get("accept"):  # for its rollback
            accepted = {"accept": [*running.request.get("accept", ()), *codes]}
            rows = Operation.objects.filter(pk=running.pk)
            rows.update(request=running.request | accepted)
        cancelled = request_cancellation(actor, running, removes=True)
        if cancelled.removes or cancelled.cluster is None:
            return cancelled
        running = None  # it just ended and kept the cluster
    return start_preempting(actor, OperationKind.DELETE, cluster, request, running)
