"""Take, pin, delete and download snapshots."""

import re
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from django.conf import settings  # noqa: TID251 (where the files lie that are sent)
from django.db import transaction
from django.db.models.functions import Now

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record, subjects
from clusters.actions.enqueue import enqueue_snapshot_maintenance
from clusters.actions.lookup import find_cluster
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action, atomic_action
from clusters.actions.submission import (
    Actor,
    get_active_operation,
    run_idempotent,
)
from clusters.core.backups.manifest import FOLDER, SnapshotReason, snapshot_file_path
from clusters.core.errors import ConflictError, NotFoundError
from clusters.core.text import say
from clusters.models import Operation, Snapshot, SnapshotCopy
from clusters.models.availability import is_on_disk
from clusters.models.backups.folder_identity import adopt_folder
from clusters.models.backups.snapshot_capacity import (
    get_keys_in_use,
    get_keys_of_cut_overs,
)
from clusters.models.backups.snapshot_damage import confirm_damage
from clusters.models.operation import READ_ONLY_KINDS, OperationKind
from clusters.queries.backups.destinations import deletion_warnings
from clusters.queries.backups.snapshots import get_snapshot


@dataclass(frozen=True, kw_only=True, slots=True)
class SnapshotFile:
    """A snapshot file for download. Its name includes the cluster's name."""

    path: Path
    name: str
    size: int


@action("snapshot.take", Policy.CHANGE_CLUSTER, cluster="name")
def take_snapshot(actor: Actor, name: str) -> Operation:
    """Save a snapshot to the panel's disk, preempting an automatic one."""
    request = {"name": name}
    return run_idempotent(
        actor, OperationKind.SNAPSHOT, request, partial(_take, actor, request)
    )


@action("snapshot.take", Policy.CHANGE_CLUSTER, cluster="name")
def take_analysis_snapshot(actor: Actor, name: str) -> Operation:
    """Start a snapshot that is no backup, and whose failure the analysis reports."""
    operation = _take(actor, {"name": name, SnapshotReason.ANALYSIS.value: True})
    Operation.objects.filter(pk=operation.pk).update(dismissed_at=Now())
    return operation


def _take(actor: Actor, request: Mapping[str, Any]) -> Operation:
    cluster = find_cluster(request["name"])
    running = get_active_operation(cluster.name)
    # A repair is not preempted: restarting members matters more.
    preemptible = running if running and running.kind in READ_ONLY_KINDS else None
    return start_preempting(
        actor, OperationKind.SNAPSHOT, cluster, request, preemptible
    )


@atomic_action("snapshot.pin", Policy.CHANGE_SNAPSHOT, subjects.snapshot)
def pin_snapshot(actor: Actor, snapshot_id: uuid.UUID, *, pinned: bool) -> Snapshot:
    """Pin a snapshot to exempt it from retention, or unpin it."""
    return _update_snapshot(snapshot_id, pinned=pinned)


@atomic_action("snapshot.delete", Policy.CHANGE_SNAPSHOT, subjects.snapshot)
def delete_snapshot(
    actor: Actor, snapshot_id: uuid.UUID, *, accept: Sequence[str] = ()
) -> Snapshot:
    """Mark a snapshot as deleted; a worker then removes its files for good."""
    if (key := get_snapshot(snapshot_id).key) in get_keys_of_cut_overs():
        raise ConflictError(
            say("This snapshot is the only backup of a migration's target."),
            code="snapshot_in_use",
            advice=say("Take a snapshot of the target first."),
        )
    if key in get_keys_in_use():
        raise ConflictError(
            say("An operation in progress uses this snapshot."),
            code="snapshot_in_use",
            advice=say("Wait for the operation to finish, or cancel it."),
        )
    warnings = deletion_warnings(snapshot_id)
    require_accepted(warnings, accept)
    with transaction.atomic():
        if warnings:
            SnapshotCopy.objects.filter(snapshot=snapshot_id).update(is_foreign=False)
        return _update_snapshot(snapshot_id, deleted_at=Now())


@action("snapshot.adopt_folder", Policy.CHANGE_PANEL)
def adopt_snapshot_folder(actor: Actor) -> Path:
    """Make this process's snapshot folder the panel's. No file is deleted."""
    root = Path(settings.PANEL_HOME) / FOLDER
    with transaction.atomic():
        record(actor, target=str(root))
        adopt_folder(root)
    transaction.on_commit(enqueue_snapshot_maintenance)
    return root


@action("snapshot.download", Policy.DOWNLOAD_SNAPSHOT, subjects.snapshot)
def open_snapshot(actor: Actor, snapshot_id: uuid.UUID) -> SnapshotFile:
    """Return an intact file. Viewers are denied: it holds all cluster data."""
    row = get_snapshot(snapshot_id)
    if damage := confirm_damage(Path(settings.PANEL_HOME) / FOLDER, row.key):
        raise damage
    if not is_on_disk(row):
        raise NotFoundError(
            say("This snapshot is stored only at a backup destination."),
            code="snapshot_away",
            advice=say("Choose Fetch beside it on the Backups tab, then download it."),
        )
    path = Path(settings.PANEL_HOME) / snapshot_file_path(row.key)
    if not path.is_file():
        raise NotFoundError(
            say("The file of this snapshot is not on this machine."),
            code="snapshot_elsewhere",
            advice=say(
                "The file is in the snapshots folder of the worker's ETCDPANEL_HOME."
            ),
        )
    cluster = subjects.describe_snapshot(row.pk).cluster
    record(actor, target=str(row.pk), cluster=cluster)
    # A destination's manifest may give any text as the cluster's name, such as a path.
    prefix = re.sub(r"[^A-Za-z0-9-]", "_", row.cluster_name)
    name = f"{prefix}-{row.key.rpartition('/')[2]}.db"
    return SnapshotFile(path=path, name=name, size=row.size)


def _update_snapshot(snapshot_id: uuid.UUID, **changes: Any) -> Snapshot:
    row = get_snapshot(snapshot_id)
    Snapshot.objects.filter(pk=row.pk).update(**changes, is_settled=False)
    row.refresh_from_db()
    transaction.on_commit(enqueue_snapshot_maintenance)
    return row
