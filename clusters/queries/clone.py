"""The validated request for a clone, and the notes about it."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from django.utils import timezone

from clusters.core.backups.manifest import Manifest, build_create_body
from clusters.core.backups.restore_settings import RestoreSettings, raised_quota
from clusters.core.clients.advertising import find_open_address
from clusters.core.errors import Problem, advisory_problem
from clusters.core.etcd.releases import get_advisories, known_version
from clusters.core.external.snapshots import describe_source
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.network.urls import is_loopback
from clusters.core.provisioning.default_release import available_releases
from clusters.core.provisioning.versions import resolve_version
from clusters.core.quantities import format_in_unit, get_unit_name
from clusters.core.reconfiguration.options import QUOTA
from clusters.core.request import ClusterRequest
from clusters.core.spec import ANY_ADDRESS, LOOPBACK
from clusters.core.text import say
from clusters.models import Cluster, Snapshot
from clusters.models.clusters.stopped import is_stopped
from clusters.models.snapshot import find_lost_keys
from clusters.queries.backups.newer_data import left_behind_warnings
from clusters.queries.backups.restore_preview import build_restore_request
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.migration.prepare import target_request

# etcd is full once the next request does not fit, which may have 1.5 MiB.
_MIN_FREE = 2 * 1024**2


def predict_snapshot(source: Cluster) -> Snapshot:
    """Return an unsaved row for the snapshot that a clone will take.

    The clone's settings derive from it as those of a restore do from a stored one.
    """
    facts, create = _read_facts(source), _build_create_body(source)
    if quota := _find_raised_quota(source):
        create["options"] |= {QUOTA: quota}
    manifest = Manifest(
        cluster=source.name,
        cluster_uuid=str(source.pk),
        cluster_id=source.etcd_id,
        taken_at=f"{timezone.now():%Y-%m-%dT%H:%M:%SZ}",
        revision=facts.get("revision") or 0,
        compact_revision=0,
        hash_kv=0,
        keys=0,
        members={},
        has_quorum=True,
        member="",
        member_id="",
        raft_term=0,
        etcd_version=source.version,
        authentication=bool(facts.get("authentication")),
        create=create,
        operation="",
        size=facts.get("db_size") or 0,
        external={} if source.is_managed else describe_source(source.external.members),
    )
    return Snapshot.of(manifest.key, manifest)


def find_final_snapshot(source: Cluster) -> Snapshot | None:
    """Return the snapshot that has all data of a stopped source, if it is intact."""
    # The members may have been run outside the panel since the stop.
    reached = RevisionWatermark.from_facts(observed_facts(source)).revision
    rows = Snapshot.objects.filter(
        key=source.final_snapshot, deleted_at=None, manifest__revision__gte=reached
    )
    row = rows.first() if source.to_spec().is_stopped and is_stopped(source) else None
    return None if row is None or find_lost_keys([row]) else row


def _read_facts(source: Cluster) -> Mapping[str, Any]:
    """Complete the last health check, which lacks these if no member has answered."""
    known = {k: v for k, v in observed_facts(source).items() if v is not None}
    rows = Snapshot.taken.filter(cluster_uuid=str(source.pk))
    if known.get("db_size") or not (row := rows.first()):
        return known
    stored = {"authentication": row.manifest["authentication"], "db_size": row.size}
    return known | stored


def _build_create_body(source: Cluster) -> dict[str, Any]:
    if source.is_managed:
        return build_create_body(source.to_spec())
    like = target_request(source, source.name)
    options = {QUOTA: like.options[QUOTA]} if QUOTA in like.options else {}
    return {"size": like.size, "options": options, "tls": like.tls}


def _find_raised_quota(source: Cluster) -> int | None:
    """Return a higher quota if the source is full, or soon may be."""
    size = _read_facts(source).get("db_size") or 0
    options = _build_create_body(source)["options"]
    return raised_quota(options, size + max(size // 8, _MIN_FREE))


def build_clone_request(
    source: Cluster,
    row: Snapshot,
    name: str,
    hosts: Sequence[str],
    accept: Sequence[str],
    settings: RestoreSettings,
) -> ClusterRequest:
    """Return the create request; raise SpecError if it does not fit the source."""
    request = build_restore_request(row, name, hosts, accept, settings)
    if not settings.version:
        request = replace(request, version=_choose_version(source, request))
    if not settings.bind_address.strip():
        request = replace(request, bind_address=_choose_bind_address(row, request))
    clone = {
        "source": row.cluster_name,
        "cluster_uuid": row.cluster_uuid,
        "cluster_id": row.manifest["cluster_id"],
        "hosts": list(hosts),
        "settings": settings.as_json(),
    }
    final = find_final_snapshot(source)
    stored = final.key if final else ""
    return replace(request, snapshot=stored, clone=clone)


def _choose_version(source: Cluster, request: ClusterRequest) -> str:
    """On another kind of host, prefer a newer patch to a dangerous or missing one."""
    candidates = host_candidates()
    hosts = [candidates[name] for name in request.hosts if name in candidates]
    version = known_version(request.version)
    if not version or request.image or {h.kind for h in hosts} <= {source.host_kind}:
        return request.version
    is_there = all(version in available_releases(host) for host in hosts)
    if is_there and not any(one.must_accept for one in get_advisories(version)):
        return request.version
    minor = ".".join(map(str, version.major_minor))
    return resolve_version(minor, hosts, running=request.version)


def _choose_bind_address(row: Snapshot, request: ClusterRequest) -> str:
    """On other machines, the address of the source's machine gives way to theirs."""
    address, candidates = request.bind_address, host_candidates()
    old, new = (
        [candidates[name] for name in names if name in candidates]
        for names in (row.manifest["create"].get("hosts", ()), request.hosts)
    )
    stays = {host.machine for host in new} <= {host.machine for host in old}
    if stays or address == ANY_ADDRESS or is_loopback(address):
        return address
    return find_open_address(new) or LOOPBACK


def clone_notes(
    source: Cluster, row: Snapshot, settings: RestoreSettings
) -> Iterator[Problem]:
    """Yield what differs from the source. No interface asks to accept these."""
    yield from left_behind_warnings(row)
    if (quota := _find_raised_quota(source)) and QUOTA not in settings.options:
        text = say(
            "{name} is full or nearly so. The clone's quota is raised to {size} "
            "{unit}, so that it accepts writes.",
            name=source.name,
            size=format_in_unit(quota, quota),
            unit=get_unit_name(quota),
        )
        yield advisory_problem("accept", "quota_raised", text)
