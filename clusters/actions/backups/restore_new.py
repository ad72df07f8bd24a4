"""Restore a snapshot as a new cluster."""

import uuid
from collections.abc import Sequence
from datetime import time

from django.db import transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.backups.continuous import keep_continuous_backup
from clusters.actions.policy import Policy, action
from clusters.actions.provisioning.lifecycle import create_cluster
from clusters.actions.submission import Actor
from clusters.core.backups.panel_settings import PanelSettings
from clusters.core.backups.restore_settings import (
    UNCHANGED,
    RestoreSettings,
)
from clusters.core.request import ClusterRequest
from clusters.models import (
    AutoDefragmentation,
    ChangeRecorder,
    Cluster,
    MaintenanceWindow,
    Operation,
    Snapshot,
    SnapshotSchedule,
)
from clusters.models.secrets.credentials import encrypt_login
from clusters.queries.backups.former_settings import find_former_settings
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
    # A repeated request finds the settings as a user has saved them since.
    is_repeated = Cluster.objects.filter(name=request.name).exists()
    operation = create_cluster(actor, request)
    _copy_credentials(operation, row)
    cluster = operation.cluster
    if is_repeated or cluster is None or request.clone or not takes_over_clients(row):
        return operation
    if former := find_former_settings(row):
        _keep_settings(cluster, former)
    if not (former and former.schedule):
        for schedule in SnapshotSchedule.objects.filter(cluster=cluster):
            keep_continuous_backup(schedule, row.cluster_uuid)
    return operation


def retry_create(actor: Actor, request: ClusterRequest) -> Operation:
    """Request a create that was rolled back again, with what its snapshot gives it."""
    if row := Snapshot.objects.filter(key=request.snapshot).first():
        return create_from_snapshot(actor, request, row)
    return create_cluster(actor, request)


def _keep_settings(cluster: Cluster, former: PanelSettings) -> None:
    Cluster.objects.filter(pk=cluster.pk).update(
        replace_after=former.replace_after,
        free_space_days=former.free_space_days,
        is_protected=former.is_protected,
    )
    schedules = SnapshotSchedule.objects.filter(cluster=cluster)
    schedules.update(**former.schedule)
    if former.schedule.get("continuous"):
        ChangeRecorder.objects.create(schedule=schedules.get())
    if former.defragment:
        percent, min_bytes = former.defragment
        rules = AutoDefragmentation.objects.filter(cluster=cluster)
        rules.update(percent=percent, min_bytes=min_bytes)
    if window := former.window:
        MaintenanceWindow.objects.create(
            cluster=cluster,
            days=list(window.days),
            start=time.fromisoformat(window.start),
            end=time.fromisoformat(window.end),
            time_zone=window.time_zone,
        )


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
