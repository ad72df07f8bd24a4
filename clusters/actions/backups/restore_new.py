"""Restore a snapshot as a new cluster."""

import uuid
from collections.abc import Sequence
from dataclasses import replace

from django.db import transaction

from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.submission import Actor, authorize
from clusters.core.backups.manifest import Manifest
from clusters.core.backups.restore_settings import (
    UNCHANGED,
    RestoreSettings,
    snapshot_problems,
)
from clusters.core.errors import SpecError
from clusters.core.hosts.default_host import with_default_host
from clusters.core.provisioning.versions import with_full_version
from clusters.core.request import ClusterRequest
from clusters.models import Cluster, Operation, Snapshot
from clusters.queries.backups.restore_request import request_from_snapshot
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.hosts.candidates import host_candidates


def restore_as_new(
    actor: Actor,
    snapshot_id: uuid.UUID | str,
    name: str,
    *,
    hosts: Sequence[str] = (),
    accept: Sequence[str] = (),
    settings: RestoreSettings = UNCHANGED,
) -> Operation:
    """Create a cluster with the snapshot's data and original settings.

    Without `hosts` it uses the original hosts or, if one is gone, the first usable one.
    """
    authorize(actor)
    row = get_snapshot(snapshot_id)
    default = request_from_snapshot(row, name, hosts, accept)
    request = _resolve_version(settings, default).apply(default)
    if problems := tuple(snapshot_problems(request, Manifest.from_json(row.manifest))):
        raise SpecError(problems)
    with transaction.atomic():
        operation = create_cluster(actor, request)
        _copy_credentials(operation, row)
    return operation


def _resolve_version(
    settings: RestoreSettings, default: ClusterRequest
) -> RestoreSettings:
    """Resolve a version such as 3.6, so that it can be compared with the snapshot's."""
    candidates = host_candidates()
    with_hosts = with_default_host(
        replace(default, version=settings.version), candidates
    )
    return replace(settings, version=with_full_version(with_hosts, candidates).version)


def _copy_credentials(operation: Operation, row: Snapshot) -> None:
    """Copy the old cluster's credentials: the snapshot has the same users."""
    old = Cluster.objects.filter(name=row.cluster_name).exclude(sealed_login="")
    known = {
        str(pk): encrypted for pk, encrypted in old.values_list("pk", "sealed_login")
    }
    if encrypted := known.get(row.cluster_uuid):
        new = Cluster.objects.filter(name=operation.cluster_name, sealed_login="")
        new.update(sealed_login=encrypted)
