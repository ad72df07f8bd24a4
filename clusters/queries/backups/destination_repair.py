"""The faulty files that downloads and the last drills found at a destination."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass

from django.db.models import Exists, OuterRef, QuerySet
from django.db.models.functions import Now

from clusters.core.backups.faulty_files import is_repairable
from clusters.core.backups.key_file import KEY_FILE
from clusters.models import ChangeSegment, Cluster, Place, PlaceCopy, Snapshot
from clusters.models.encryption import DecryptionError
from clusters.models.key_files import load_key_files
from clusters.queries.backups.destinations import find_destination


@dataclass(frozen=True, kw_only=True, slots=True)
class DestinationRepair:
    """Damaged copies and the files of each cluster's last drill, by their paths.

    The panel can copy `files` again, and no longer has the `lost` ones. A damaged copy
    stops counting as lost once a newer snapshot is there. A worker has yet to write
    the files that are `pending`.
    """

    files: tuple[str, ...]
    lost: tuple[str, ...]
    pending: tuple[str, ...]
    needs_passphrase: bool


def destination_repair(name: str) -> DestinationRepair:
    place = find_destination(name)
    faulty = [file for one in place.drill_states.all() for file in one.find_faults()]
    copies = place.copies.filter(is_damaged=True, snapshot__deleted_at=None)
    suffix = ".db.age" if place.is_encrypted else ".db"
    newer = PlaceCopy.usable().filter(
        place=place,
        snapshot__in=Snapshot.taken.filter(deleted_at=None),
        snapshot__cluster_uuid=OuterRef("snapshot__cluster_uuid"),
        snapshot__taken_at__gt=OuterRef("snapshot__taken_at"),
    )
    rows = copies.annotate(has_newer=Exists(newer))
    damaged = {k + suffix: n for k, n in rows.values_list("snapshot__key", "has_newer")}
    files = damaged.keys() | {file.name for file in faulty if is_repairable(file)}
    files = {path for path in files if not _is_original_lost(path)}
    newest = {path for path, has_newer in damaged.items() if not has_newer}
    needs_passphrase = False
    with suppress(DecryptionError):  # the destination's status reports it
        needs_passphrase = KEY_FILE in files and load_key_files(place).needs_passphrase
    return DestinationRepair(
        files=tuple(sorted(files)),
        lost=tuple(sorted(newest.union(file.name for file in faulty) - files)),
        pending=tuple(place.files_to_repair or ()),
        needs_passphrase=needs_passphrase,
    )


def list_snapshot_commands(paths: Iterable[str]) -> list[str]:
    """Return the command for a new snapshot of each cluster that owns a path."""
    owners = {path.partition("/")[0] for path in paths}
    rows = Cluster.objects.order_by("name").values_list("pk", "name")
    return [f"etcdpanel snapshot save {name}" for pk, name in rows if str(pk) in owners]


def is_obsolete(path: str) -> bool:
    """Return whether the file's snapshot or segment was deleted or merged."""
    rows = _select_rows(path)
    return rows is not None and not rows.exists()


def _is_original_lost(path: str) -> bool:
    rows = _select_rows(path)
    if rows is None or (row := rows.first()) is None:
        return False
    if isinstance(row, ChangeSegment):
        return row.is_damaged or not row.is_here
    is_data = path.removesuffix(".age").endswith(".db")  # the row has the manifest
    return is_data and (not row.is_here or bool(row.manifest.get("damaged")))


def _select_rows(path: str) -> QuerySet[Snapshot] | QuerySet[ChangeSegment] | None:
    """Return None for a file that belongs to no snapshot or segment."""
    plain = path.removesuffix(".age")
    folder, *names = plain.split("/")
    if len(names) > 1:
        return ChangeSegment.objects.filter(
            cluster_uuid=folder, name=names[-1], deleted_at=None
        )
    if names and plain.endswith((".db", ".json")):
        return Snapshot.objects.filter(key=plain.rpartition(".")[0], deleted_at=None)
    return None


def is_syncing(name: str) -> bool:
    return Place.objects.filter(name=name, busy_until__gt=Now()).exists()
