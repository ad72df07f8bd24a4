"""Restore a snapshot as a new cluster."""

import uuid
from collections.abc import Sequence

from django.db import transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.backups.continuous import keep_continuous_backup
from clusters.actions.policy import Policy, action
from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.submission import Actor
from clusters.core.backups.restore_settings import (
    UNCHANGED,
    RestoreSettings,
)
from clusters.core.request import ClusterRequest
from clusters.models import Cluster, Operation, Snapshot, SnapshotSchedule
from clusters.models.secrets.credentials import encrypt_login
from clusters.queries.backups.restore_preview import (
    build_restore_request,
    successor_notes,
)
from clusters.queries.backups.restore_request import takes_over_clients
from clusters.queries.backups.restore_tls import find_external_login
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.stored_data import snapshot_warnings


@action(
    "cluster.restore_as_new", Policy.CHANGE_PANEL, cluster="name", target="snapshot_id"
)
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
    row = get_snapshot(snapshot_id)
    request = build_restore_request(row, name, hosts, accept, settings)
    warnings = (*snapshot_warnings(row), *successor_notes(row))
    require_accepted(warnings, accept)
    return create_from_snapshot(actor, request, row)


@transaction.atomic
def create_from_snapshot(
    actor: Actor, request: ClusterRequest, row: Snapshot
) -> Operation:
    """Start the create, with what the new cluster inherits from the snapshot's."""
    operation = create_cluster(actor, request)
    _copy_credentials(operation, row)
    if takes_over_clients(row) and not request.clone:
        # A repeated request finds the schedule as a user has saved it since.
        unsaved = SnapshotSchedule.objects.filter(cluster=operation.cluster, version=0)
        for schedule in unsaved:
            keep_continuous_backup(schedule, row.cluster_uuid)
    return operation


def _copy_credentials(operation: Operation, row: Snapshot) -> None:
    """Copy the old cluster's credentials: the snapshot has the same users."""
    old = Cluster.objects.filter(name=row.cluster_name).exclude(sealed_login="")
    known = {
        str(pk): encrypted for pk, encrypted in old.values_list("pk", "sealed_login")
    }
    needs_login = row.manifest.get("authentication") and not operation.request.get(
        "tls"
    )
    if needs_login and (login := find_external_login(row)):
        known[row.cluster_uuid] = encrypt_login(login)
    if encrypted := known.get(row.cluster_uuid):
        new = Cluster.objects.filter(name=operation.cluster_name, sealed_login="")
        new.update(sealed_login=encrypted)
