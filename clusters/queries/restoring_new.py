"""The create request for a new cluster that starts from a snapshot."""

from collections.abc import Mapping, Sequence
from typing import Any
from uuid import UUID

from clusters.core.default_host import choose_default_host
from clusters.core.readable import choose_restore_version
from clusters.core.releases import known_version
from clusters.core.request import ClusterRequest
from clusters.core.snapshots import Manifest
from clusters.core.spec import ClusterSpec
from clusters.core.topology import FIRST_PORT, LAST_PORT
from clusters.models import Cluster, Host, Operation, Snapshot
from clusters.queries.offers import host_candidates
from clusters.queries.snapshots import get_snapshot

# What a manifest says of its cluster, and how. Anybody can write one.
_INHERITED_FIELDS: Mapping[str, type] = {
    "size": int,
    "version": str,
    "hosts": list,
    "options": dict,
    "image": str,
    "memory": str,
    "cpus": str,
    "labels": dict,
    "bind_address": str,
}


def request_from_snapshot(
    row: Snapshot, name: str, hosts: Sequence[str], accept: Sequence[str]
) -> ClusterRequest:
    """The request for a cluster like the one that the snapshot is of.

    Its token is one of its own: a member of the old cluster can not join by mistake.
    """
    manifest = Manifest.from_json(row.manifest)
    create = manifest.create
    inherited: dict[str, Any] = {
        field: create[field]
        for field, kind in _INHERITED_FIELDS.items()
        if isinstance(create.get(field), kind)
    }
    host_names = tuple(hosts) or _existing_hosts(inherited.get("hosts", ()))
    if manifest.uploaded:
        inherited["version"] = _choose_release(manifest, host_names)
    elif version := known_version(str(manifest.etcd_version)):
        # A snapshot taken before an upgrade has the upgrade's target in `create`.
        inherited["version"] = str(version)
    stamp = row.key.rpartition("/")[2]
    return ClusterRequest(
        **{
            **inherited,
            "name": name,
            "hosts": host_names,
            "accept": tuple(accept),
            "cluster_token": f"{name}-{stamp}"[:128],
            "snapshot": row.key,
            "preferred_ports": _old_ports(row),
            "raise_revision": _is_deleted(row) and not manifest.uploaded,
        }
    )


def default_request(snapshot_id: UUID | str) -> ClusterRequest:
    """What the new cluster gets if the user changes nothing."""
    row = get_snapshot(snapshot_id)
    return request_from_snapshot(row, row.cluster_name, (), ())


def _is_deleted(row: Snapshot) -> bool:
    """Then the new cluster takes the old one's place, and its clients."""
    same_name = Cluster.objects.filter(name=row.cluster_name)
    return row.cluster_uuid not in map(str, same_name.values_list("pk", flat=True))


def _old_ports(row: Snapshot) -> tuple[tuple[int, int], ...]:
    """The ports of the snapshot's cluster, if that was deleted."""
    if not _is_deleted(row):
        return ()
    pairs = row.manifest.get("ports") or _planned_ports(row)
    if not isinstance(pairs, list) or not all(map(_is_port_pair, pairs)):
        return ()
    return tuple((client, peer) for client, peer in pairs)


def _planned_ports(row: Snapshot) -> list[list[int]]:
    """Older manifests have no ports; the operation that took the snapshot has."""
    try:
        operation_id = UUID(str(row.manifest.get("operation")))
    except ValueError:
        return []
    operation = Operation.objects.filter(pk=operation_id).first()
    if operation is None or not operation.plan:
        return []
    spec = ClusterSpec.from_json(operation.plan["spec"])
    return [[member.client_port, member.peer_port] for member in spec.voters]


def _is_port_pair(pair: object) -> bool:
    match pair:
        case [int(client), int(peer)]:
            return all(FIRST_PORT <= port <= LAST_PORT for port in (client, peer))
        case _:
            return False


def _choose_release(manifest: Manifest, hosts: Sequence[str]) -> str:
    """Nobody has chosen one: what its hosts have decides."""
    candidates = host_candidates()
    names = hosts or [choose_default_host(candidates.values())]
    chosen = [candidates[name] for name in names if name in candidates]
    return choose_restore_version(manifest.etcd_version, chosen)


def _existing_hosts(hosts: Sequence[Any]) -> tuple[str, ...]:
    """The same hosts, unless one is not there any more."""
    names = tuple(host for host in hosts if isinstance(host, str))
    existing = set(Host.objects.filter(name__in=names).values_list("name", flat=True))
    return names if existing == set(names) else ()
