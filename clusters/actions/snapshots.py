"""Take, keep and hand out snapshots."""

import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from django.conf import settings  # noqa: TID251 (where the files lie that are sent)
from django.db import transaction
from django.db.models.functions import Now

from clusters.actions.asking import Asker, active_operation, authorise, once
from clusters.actions.finding import find_cluster
from clusters.actions.giving_way import start_instead
from clusters.actions.ringing import ring_snapshots
from clusters.core.errors import ConflictError, NotFoundError, PanelError, SpecError
from clusters.core.rules import unaccepted
from clusters.core.snapshots import FOLDER, file_of
from clusters.core.text import say
from clusters.models import Operation, PlaceCopy, Snapshot
from clusters.models.folder_identity import adopt_folder
from clusters.models.operation import COPYING, Kind
from clusters.models.roles import only_looks
from clusters.models.room import keys_in_use
from clusters.queries.snapshot_places import deletion_warnings
from clusters.queries.snapshots import kept_snapshot


@dataclass(frozen=True, kw_only=True, slots=True)
class SnapshotFile:
    """A file as it is sent. Its name tells whose it is wherever it lands."""

    path: Path
    name: str
    size: int


def take_snapshot(asker: Asker, name: str) -> Operation:
    """Copy what a cluster holds to the panel's disk. One that the panel has just begun
    by itself gives way."""
    authorise(asker)
    request = {"name": name}
    return once(asker, Kind.SNAPSHOT, request, partial(_take, asker, request))


def _take(asker: Asker, request: Mapping[str, Any]) -> Operation:
    cluster = find_cluster(request["name"])
    running = active_operation(cluster.name)
    # A repair does not: its members are wanted more.
    yields = running if running and running.kind in COPYING else None
    return start_instead(asker, Kind.SNAPSHOT, cluster, request, yields)


def pin_snapshot(asker: Asker, snapshot_id: uuid.UUID, *, pinned: bool) -> Snapshot:
    """Keep one whatever the rule of its cluster says, or no longer."""
    authorise(asker)
    return _change(snapshot_id, pinned=pinned)


def delete_snapshot(
    asker: Asker, snapshot_id: uuid.UUID, *, accept: Sequence[str] = ()
) -> Snapshot:
    """Its files are gone in a moment, and nothing brings them back."""
    authorise(asker)
    if kept_snapshot(snapshot_id).key in keys_in_use():
        raise ConflictError(
            say("An operation in progress uses this snapshot."),
            code="snapshot_in_use",
            advice=say("Wait for the operation to finish, or cancel it."),
        )
    warnings = deletion_warnings(snapshot_id)
    if refused := unaccepted(warnings, accept):
        raise SpecError(refused)
    with transaction.atomic():
        if warnings:
            PlaceCopy.objects.filter(snapshot=snapshot_id).update(is_foreign=False)
        return _change(snapshot_id, deleted_at=Now())


def adopt_snapshot_folder(asker: Asker) -> Path:
    """Make this process's snapshot folder the panel's. No file is deleted."""
    authorise(asker)
    root = Path(settings.PANEL_HOME) / FOLDER
    adopt_folder(root)
    transaction.on_commit(ring_snapshots)
    return root


def open_snapshot(asker: Asker, snapshot_id: uuid.UUID) -> SnapshotFile:
    """The file, for whoever may change its cluster: it holds every key and value."""
    if asker.user is not None and only_looks(asker.user):
        raise PanelError(
            say(
                "Viewers cannot download snapshots, which contain all of a cluster's "
                "data."
            ),
            code="only_looks",
            advice=say("Ask an admin for the Operator role."),
        )
    authorise(asker)
    row = kept_snapshot(snapshot_id)
    if not row.is_here:
        raise NotFoundError(
            say("This snapshot is stored only at a backup destination."),
            code="snapshot_away",
            advice=say("Copy it to the panel's disk first."),
        )
    path = Path(settings.PANEL_HOME) / file_of(row.key)
    if not path.is_file():
        raise NotFoundError(
            say("The file of this snapshot is not on this machine."),
            code="snapshot_elsewhere",
            advice=say(
                "The file is in the snapshots folder of the worker's ETCDPANEL_HOME."
            ),
        )
    name = f"{row.cluster_name}-{row.key.rpartition('/')[2]}.db"
    return SnapshotFile(path=path, name=name, size=row.size)


def _change(snapshot_id: uuid.UUID, **changes: Any) -> Snapshot:
    row = kept_snapshot(snapshot_id)
    Snapshot.objects.filter(pk=row.pk).update(**changes, is_settled=False)
    row.refresh_from_db()
    transaction.on_commit(ring_snapshots)
    return row
