"""The create request for a new cluster that starts from a snapshot."""

from collections.abc import Mapping, Sequence
from typing import Any
from uuid import UUID

from clusters.core.backups.manifest import Manifest
from clusters.core.backups.restore_settings import raised_quota
from clusters.core.backups.restore_version import choose_restore_version
from clusters.core.etcd.releases import known_version
from clusters.core.etcd.topology import FIRST_PORT, LAST_PORT
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.hosts.default_host import choose_default_host
from clusters.core.provisioning.defaults import DEFAULT_FLAGS, with_source_defaults
from clusters.core.reconfiguration.options import QUOTA, Options
from clusters.core.request import ClusterRequest, capabilities_of
from clusters.core.spec import ClusterSpec
from clusters.models import Cluster, Host, Operation, Snapshot
from clusters.queries.backups.former_settings import find_former_settings, is_deleted
from clusters.queries.backups.restore_tls import RestoredCas, default_tls
from clusters.queries.hosts.candidates import host_candidates

# Fields inherited from a manifest, with their types: manifests are untrusted.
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
    """Build the request for a cluster like the one that the snapshot came from.

    It gets a new cluster token, so that no old member can join by mistake.
    """
    manifest = Manifest.from_json(row.manifest)
    create = manifest.create
    inherited: dict[str, Any] = {
        field: create[field]
        for field, kind in _INHERITED_FIELDS.items()
        if isinstance(create.get(field), kind)
    }
    host_names = tuple(hosts) or _existing_hosts(inherited.get("hosts", ()))
    if inherited.keys() & SETTINGS and not _runs_containers(host_names):
        inherited = {k: v for k, v in inherited.items() if k not in SETTINGS}
    if manifest.external:
        inherited["options"] = _with_fitting_quota(inherited.get("options", {}), row)
    if manifest.uploaded or manifest.external:
        inherited["version"] = _choose_release(manifest, host_names)
    elif version := known_version(str(manifest.etcd_version)):
        # A snapshot taken before an upgrade has the upgrade's target in `create`.
        inherited["version"] = str(version)
    tls = default_tls(row, name)
    stamp = row.key.rpartition("/")[2]
    request = ClusterRequest(
        **{
            **inherited,
            "name": name,
            "hosts": host_names,
            "accept": tuple(accept),
            "cluster_token": f"{name}-{stamp}"[:128],
            "snapshot": row.key,
            "preferred_ports": _old_ports(row),
            "tls": tls.cas != RestoredCas.NONE,
            "keeps_cas": tls.cas == RestoredCas.SAME,
            "server_names": tls.server_names,
            "auto_defragment": _defragments(row),
        }
    )
    # The panel does not know the options of a cluster that it did not run.
    is_foreign = manifest.uploaded or manifest.external
    return with_source_defaults(request) if is_foreign else request


def _defragments(row: Snapshot) -> bool:
    """Follow the snapshot's cluster, if the panel runs or ran it."""
    for source in Cluster.objects.filter(name=row.cluster_name):
        if source.is_managed and str(source.pk) == row.cluster_uuid:
            return hasattr(source, "auto_defragmentation")
    if former := find_former_settings(row):
        return former.defragment is not None
    return DEFAULT_FLAGS["auto_defragment"]


def _runs_containers(hosts: Sequence[str]) -> bool:
    candidates = host_candidates()
    names = hosts or [choose_default_host(candidates.values())]
    return capabilities_of(candidates[n] for n in names if n in candidates).containers


def default_request(row: Snapshot) -> ClusterRequest:
    """Return the request that applies if the user changes nothing."""
    return request_from_snapshot(row, row.cluster_name, (), ())


def _with_fitting_quota(options: Options, row: Snapshot) -> Options:
    """Raise the quota if needed: before 3.6, an external cluster's is unknown."""
    quota = raised_quota(options, row.size)
    return {**options, QUOTA: quota} if quota else options


def takes_over_clients(row: Snapshot) -> bool:
    """Return whether clients of the old cluster may go on with the new one.

    An external cluster is usually restored to replace it, even while it is connected.
    """
    manifest = Manifest.from_json(row.manifest)
    return bool(manifest.external) or (is_deleted(row) and not manifest.uploaded)


def _old_ports(row: Snapshot) -> tuple[tuple[int, int], ...]:
    """Return the ports of the snapshot's cluster, if that was deleted."""
    if not is_deleted(row) or row.manifest.get("external"):
        return ()
    pairs = row.manifest.get("ports") or _planned_ports(row)
    if not isinstance(pairs, list) or not all(map(_is_port_pair, pairs)):
        return ()
    return tuple((client, peer) for client, peer in pairs)


def _planned_ports(row: Snapshot) -> list[list[int]]:
    """Read the ports from the snapshot's operation; older manifests have none."""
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
    """Choose the release for a snapshot from elsewhere from what the hosts have."""
    candidates = host_candidates()
    names = hosts or [choose_default_host(candidates.values())]
    chosen = [candidates[name] for name in names if name in candidates]
    return choose_restore_version(manifest.etcd_version, chosen)


def _existing_hosts(hosts: Sequence[Any]) -> tuple[str, ...]:
    """Return the same hosts, or () if any of them no longer exists or is drained."""
    names = tuple(host for host in hosts if isinstance(host, str))
    rows = Host.objects.filter(name__in=names, is_drained=False)
    return names if set(rows.values_list("name", flat=True)) == set(names) else ()
