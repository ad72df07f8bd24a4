"""The validated request for a restore as a new cluster, and its preview."""

import uuid
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from clusters.core.auth.restore import restart_clients_warning
from clusters.core.backups.manifest import Manifest
from clusters.core.backups.restore_settings import RestoreSettings, snapshot_problems
from clusters.core.clients.locations import describe_access
from clusters.core.errors import Problem, SpecError, as_advisory
from clusters.core.etcd.releases import known_version
from clusters.core.hosts.default_host import with_default_host
from clusters.core.provisioning.builder import build_spec
from clusters.core.provisioning.default_release import picked_release_warnings
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.core.provisioning.versions import with_full_version
from clusters.core.reconfiguration.upgrades import older_patch_warnings
from clusters.core.request import ClusterRequest
from clusters.models import Snapshot
from clusters.queries.advisory import refuse_unaccepted, report_advisory
from clusters.queries.backups.former_settings import former_settings_notes
from clusters.queries.backups.newer_data import (
    left_behind_warnings,
)
from clusters.queries.backups.restore_request import (
    request_from_snapshot,
    takes_over_clients,
)
from clusters.queries.backups.restore_tls import tls_of_request
from clusters.queries.backups.restore_validation import lost_problems
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.stored_data import snapshot_warnings
from clusters.queries.discovery.resources import discovery_resources
from clusters.queries.hosts.candidates import host_candidates
from clusters.queries.provisioning.names import name_problems
from clusters.queries.provisioning.previews import request_warnings
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class RestorePreview:
    """The cluster that a restore would create. `cas` is a RestoredCas."""

    keys_now: int | None = None
    keys_afterwards: int | None
    name: str
    size: int
    version: str
    hosts: tuple[str, ...]
    cas: str
    tls_note: str
    reachability: str = ""


def successor_notes(row: Snapshot, data_of: str = "") -> Iterator[Problem]:
    """Yield what the old cluster's clients and its operator must know.

    `data_of` is the cluster that was asked for. After a cut-over, the row is another's.
    """
    if data_of in {"", row.cluster_name}:
        yield from left_behind_warnings(row)
        yield from former_settings_notes(row)
    if row.manifest["authentication"] and takes_over_clients(row):
        yield restart_clients_warning()


def build_restore_request(
    row: Snapshot,
    name: str,
    hosts: Sequence[str],
    accept: Sequence[str],
    settings: RestoreSettings,
) -> ClusterRequest:
    """Return the create request; raise SpecError if it does not fit the snapshot."""
    default = request_from_snapshot(row, name, hosts, accept)
    manifest = Manifest.from_json(row.manifest)
    settings.require_tls(default, manifest)
    request = _resolve_version(settings, default).apply(default)
    if problems := (*lost_problems(row), *snapshot_problems(request, manifest)):
        raise SpecError(problems)
    if settings.version:  # a note: no running cluster changes
        older = older_patch_warnings(str(manifest.etcd_version), request.version)
        report_advisory(as_advisory(older))
    # The panel's own snapshots are restored with the release that wrote them.
    is_picked = settings.version or manifest.uploaded or manifest.external
    version = known_version(request.version)
    if version and is_picked and not known_version(settings.version):
        warnings = tuple(picked_release_warnings(version))
        if problems := unaccepted_problems(warnings, accept):
            raise SpecError(problems)
    return request


def preview_restore(
    snapshot_id: uuid.UUID | str,
    name: str,
    *,
    hosts: Sequence[str],
    accept: Sequence[str],
    settings: RestoreSettings,
    data_of: str = "",
) -> RestorePreview:
    """Describe the new cluster; raise SpecError if the restore would be refused.

    `data_of` names the cluster whose revision was chosen; newer data is then expected.
    """
    row = get_snapshot(snapshot_id)
    request = build_restore_request(row, name, hosts, accept, settings)
    chosen = () if data_of else snapshot_warnings(row)
    return preview_request(row, request, (*chosen, *successor_notes(row, data_of)))


def preview_request(
    row: Snapshot, request: ClusterRequest, notes: Iterable[Problem]
) -> RestorePreview:
    """Describe the cluster of a request for that snapshot, if its warnings allow."""
    candidates = host_candidates()
    with_hosts = with_default_host(request, candidates)
    spec = build_spec(with_hosts, candidates, discovery_resources())
    if problems := name_problems(spec.name):
        raise SpecError(problems)
    report_advisory(request_warnings(request))
    refuse_unaccepted(notes, request.accept)
    tls = tls_of_request(row, request)
    return RestorePreview(
        keys_afterwards=row.manifest["keys"],
        name=spec.name,
        size=spec.size,
        version=spec.version,
        hosts=spec.hosts,
        cas=tls.cas.value,
        tls_note=translate(tls.reason),
        reachability=translate(describe_access(spec, candidates)),
    )


def _resolve_version(
    settings: RestoreSettings, default: ClusterRequest
) -> RestoreSettings:
    """Resolve a version such as 3.6, so that it can be compared with the snapshot's."""
    candidates = host_candidates()
    with_hosts = with_default_host(
        replace(default, version=settings.version), candidates
    )
    return replace(settings, version=with_full_version(with_hosts, candidates).version)
