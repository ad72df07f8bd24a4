"""What a cluster's history and snapshots show about WAL entries of etcd 3.4."""

from typing import Any

from clusters.core.etcd.ids import as_hex
from clusters.core.etcd.releases import is_newer_line
from clusters.core.reconfiguration.wal_replay import (
    MARKED_REMOVED,
    V2_REQUESTS_LEFT,
    is_line,
    is_step_to,
)
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text
from clusters.models import Cluster, Observation, Operation, Snapshot
from clusters.models.operation import OperationKind, OperationState


def build_replay_request(spec: ClusterSpec, goal: str) -> dict[str, Any]:
    """Return the precautions for an upgrade, as fields of its request."""
    if is_step_to("3.5", spec.version, goal):
        return {"saves_raft_snapshot": _find_not_upgraded(spec)}
    if not is_step_to("3.6", spec.version, goal):
        return {}
    operations = Operation.objects.filter(cluster__name=spec.name)
    creates = operations.filter(kind=OperationKind.CREATE, plan__isnull=False)
    # A cluster that was taken over has no create, and so an unknown history.
    first = creates.values_list("plan__spec__version", flat=True).first()
    if first and not is_line(first, "3.4"):
        is_blocked = operations.filter(code=V2_REQUESTS_LEFT).exists()
        return {"saves_raft_snapshot": _find_not_upgraded(spec)} if is_blocked else {}
    return {
        "saves_raft_snapshot": _find_not_upgraded(spec),
        "checks_member_lists": not (first and _has_left_3_4_safely(spec.name)),
    }


def _find_not_upgraded(spec: ClusterSpec) -> list[str]:
    """Leave out members that are ahead: etcd may not accept their former release."""
    rows = Observation.objects.filter(member__cluster__name=spec.name)
    running = dict(rows.values_list("member__name", "facts__version"))
    return [
        member.name
        for member in spec.peers
        if not is_newer_line(running.get(member.name) or "", spec.version)
    ]


def _has_left_3_4_safely(name: str) -> bool:
    """Return whether no member ever started on 3.5 without a new Raft snapshot."""
    upgrades = Operation.objects.filter(cluster__name=name, kind=OperationKind.UPGRADE)
    rows = upgrades.values_list("plan__spec__former_version", "request", "state")
    attempts = [
        (request, state)
        for former, request, state in rows
        if former and is_step_to("3.5", former, request.get("version_then", ""))
    ]
    return any(state == OperationState.SUCCEEDED for _, state in attempts) and all(
        set(request.get("saves_raft_snapshot", ())) >= set(request["members"])
        for request, _ in attempts
    )


def find_marked_members(cluster: Cluster) -> tuple[str, ...]:
    """Return the members that the newest snapshot marks as removed.

    The marks of a member that has left since are gone with its database.
    """
    manifest = _read_newest_manifest(cluster)
    if not manifest.get("marked_removed"):
        return ()
    spec = cluster.to_spec()
    names = {as_hex(spec.member_id(member)): member.name for member in spec.peers}
    if manifest["member_id"] not in names:
        return ()
    return tuple(names[one] for one in names if one in manifest["marked_removed"])


def find_members_to_replace(cluster: Cluster) -> tuple[str, ...] | None:
    """Return the marked members that are not replaced yet; None if none was marked.

    An upgrade that was rejected has read the marks of all members.
    """
    if not is_line(cluster.version, "3.5"):
        return None
    marked = find_marked_members(cluster)
    upgrades = cluster.operations.filter(kind=OperationKind.UPGRADE)
    last = upgrades.defer("plan").order_by("created_at").last()
    if last is None or last.code != MARKED_REMOVED:
        return marked if _read_newest_manifest(cluster).get("marked_removed") else None
    named = str(Text.from_json(last.explanation).params.get("names", "")).split(", ")
    replaced = cluster.operations.filter(
        kind=OperationKind.REPLACE,
        state=OperationState.SUCCEEDED,
        created_at__gt=last.created_at,
    ).values_list("request__member", flat=True)
    left = {*marked, *named}.difference(replaced)
    return tuple(m.name for m in cluster.to_spec().peers if m.name in left)


def _read_newest_manifest(cluster: Cluster) -> dict[str, Any]:
    snapshots = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    return snapshots.values_list("manifest", flat=True).first() or {}
