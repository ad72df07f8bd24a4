"""Record the request that starts an operation."""

from collections.abc import Mapping
from typing import Any

from clusters.actions.audit.context import CurrentAction, get_current_action
from clusters.actions.audit.entries import ClusterReference, Requester, record
from clusters.core.backups.drill import DRILL
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.operations.kinds import OPERATIONS
from clusters.models import Operation, Snapshot
from clusters.models.operation import OperationKind

# The entry's own fields, plans, manifests, certificates, and the digest of credentials
_OMITTED = frozenset(
    {"name", "member", "spec", "ca_certificate", "credentials", "preferred_ports"}
) | {"owner", DRILL}
# A restore or recovery passes these to its own steps; no user is asked about them.
_IMPLIED = frozenset({BREAKS_QUORUM, "clock_differs"})


def get_action_name(kind: str) -> str:
    rules = OPERATIONS.get(kind)
    return rules.audit_action if rules and rules.audit_action else f"cluster.{kind}"


def record_operation(actor: Requester, operation: Operation) -> None:
    """Record the requested settings, beside the cluster's current ones."""
    action = get_current_action() or CurrentAction(get_action_name(operation.kind))
    request = {**operation.request, **action.details}
    if "/" in str(request.get("snapshot")):  # a storage key; users know only the ID
        request["snapshot"] = str(Snapshot.id_of(request["snapshot"]))
    if operation.kind in {OperationKind.RESTORE, OperationKind.RECOVER}:
        request["accept"] = [c for c in request.get("accept", ()) if c not in _IMPLIED]
    new = _flatten({k: v for k, v in request.items() if k not in _OMITTED and v})
    is_copy = "snapshot" in operation.request or "clone" in operation.request
    if "raise_revision" in request or (is_copy and operation.rules.creates_cluster):
        # False is not its default, but a create leaves it out.
        new["raise_revision"] = request.get("raise_revision", False)
    record(
        actor,
        action.name,
        target=request.get("member") or request.get("snapshot") or "",
        cluster=ClusterReference(operation.cluster_name, operation.cluster_id),
        old=_get_current_settings(operation, new),
        new=new,
        operation_id=operation.pk,
    )


def _flatten(request: Mapping[str, Any]) -> dict[str, Any]:
    """Give each etcd option and container setting its own name."""
    flat = dict(request)
    flat |= flat.pop("container", {})
    discovery = {k: v for k, v in flat.pop("discovery", {}).items() if v}
    groups = {"options": flat.pop("options", {}), "discovery": discovery}
    for group, values in groups.items():
        flat |= {f"{group}.{name}": value for name, value in values.items()}
    return flat


def _get_current_settings(
    operation: Operation, new: Mapping[str, Any]
) -> dict[str, Any]:
    cluster = operation.cluster
    if cluster is None or operation.kind == OperationKind.CREATE:
        return {}
    names = ("size", "version", "image", "memory", "cpus", "labels")
    current = {name: getattr(cluster, name) for name in names}
    current |= {f"options.{name}": value for name, value in cluster.options.items()}
    if operation.kind == OperationKind.DELETE:
        return {name: value for name, value in current.items() if value}
    return {name: current[name] for name in new if name in current}
