"""The part of a sync that copies faulty files again.

Each file is replaced in one write, and nothing is deleted.
"""

import logging
from dataclasses import replace

from django.db import transaction

from clusters.backups.change_log import ChangeLogFolder, DamagedSegmentError
from clusters.backups.panel_archive import read_chunks
from clusters.backups.repairable_destination import RepairableDestination
from clusters.core.alerts.conditions import join_sentences
from clusters.core.backups.key_file import KEY_FILE, MARKER_FILE
from clusters.core.backups.manifest import Manifest
from clusters.core.backups.panel_archives import parse_archives
from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.disk import translate_os_errors
from clusters.engine import epochs
from clusters.engine.backups.copier import ChecksumError, verify_checksum
from clusters.engine.backups.copy_inspection import has_own_files, is_manifest_intact
from clusters.engine.backups.destination_client import create_client
from clusters.engine.backups.interruption import Interrupter
from clusters.engine.backups.key_sync import write_keys
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.models import ChangeSegment, Installation, Place, Snapshot
from clusters.models.change_log import discard_damaged
from clusters.models.key_files import load_key_files, store_found_key_file
from clusters.models.panel_state import may_make_changes
from clusters.models.snapshot_damage import record_damage

log = logging.getLogger(__name__)


class _NoOriginalError(BackendError):
    """The panel's own file is gone or damaged, so the destination is not at fault."""


class _UnrepairableError(BackendError):
    """Another attempt would fail in the same way."""


def repair_marker(place: Place) -> None:
    """Write a queued marker, without which the sync cannot open the destination."""
    if MARKER_FILE not in (place.files_to_repair or ()):
        return
    files = create_client(place)
    if files.find_marker_fault() and has_own_files(place, files):
        epochs.read_destination_epoch(place, files)
        if may_make_changes():
            files.replace_marker()


class CopyRepair:
    """The queued files of one destination."""

    def __init__(
        self,
        place: Place,
        files: RepairableDestination,
        catalog: SnapshotCatalog,
        interrupter: Interrupter,
    ) -> None:
        self._place, self._files, self._pace = place, files, interrupter
        self._folder = catalog.folder

    def repair(self, path: str) -> None:
        """Write a file, unless retention or a merge has deleted its row."""
        self._pace.check()
        try:
            self._write(path)
        except _NoOriginalError as error:  # the repair's status lists it as lost
            log.warning("%s %s", error.text, error.advice)
        except _UnrepairableError:
            raise
        except BackendError as error:
            text = say("The file {name} was not replaced.", name=path)
            advice = say(
                "Repeat the repair. If the destination forbids overwriting files, take "
                "a new snapshot instead."
            )
            raise BackendError(
                join_sentences(text, error.text),
                code=error.code,
                advice=join_sentences(error.advice, advice),
            ) from error

    def restore_manifests(self) -> None:
        """Write the lost manifests of copies that the panel cannot upload again.

        The sync would otherwise forget such a copy, and delete its data as unfinished.
        """
        if not may_make_changes():
            return
        files, paths = self._files, self._files.list_paths()
        own = self._place.copies.filter(is_foreign=False, snapshot__is_here=False)
        for key in own.values_list("snapshot__key", flat=True):
            if files.data_path(key) in paths and files.manifest_path(key) not in paths:
                self.repair(files.manifest_path(key))

    @transaction.atomic
    def dequeue(self, path: str) -> None:
        rows = Place.objects.filter(pk=self._place.pk)
        queued = rows.select_for_update().get().files_to_repair or ()
        rows.update(files_to_repair=[one for one in queued if one != path] or None)

    def _write(self, path: str) -> None:
        cluster_uuid = path.partition("/")[0]
        if path == KEY_FILE:
            self._repair_key_file()
        elif path == self._files.tls_keys_path(cluster_uuid):
            own = self._place.key_copies.filter(is_foreign=False)
            own.filter(cluster_uuid=cluster_uuid).update(is_written=False)
            write_keys(self._place, self._files)
        elif parse_archives([path]):  # this sync then writes a newer one
            Place.objects.filter(pk=self._place.pk).update(last_archive=None)
        elif path.count("/") > 1:
            self._repair_segment(cluster_uuid, path)
        elif path != MARKER_FILE:
            self._repair_snapshot(path)

    def _repair_segment(self, cluster_uuid: str, path: str) -> None:
        name = path.rpartition("/")[2].removesuffix(".age")
        rows = ChangeSegment.intact(cluster_uuid).filter(name=name)
        if (row := rows.first()) is None:
            return
        if not row.is_here:
            raise _original_damaged_error(path)
        folder = ChangeLogFolder(self._folder.root, cluster_uuid)
        try:
            content = folder.read_bytes(row.segment)
        except DamagedSegmentError as error:
            discard_damaged(cluster_uuid, row.segment)
            raise _original_damaged_error(path) from error
        self._files.save_segment(cluster_uuid, name, content)

    def _repair_snapshot(self, path: str) -> None:
        key = path.removesuffix(".age").rpartition(".")[0]
        if (row := Snapshot.objects.filter(key=key, deleted_at=None).first()) is None:
            return
        manifest = Manifest.from_json(row.manifest)
        if path == self._files.data_path(key):
            if not row.is_here:
                raise _original_damaged_error(path)
            self._repair_data(manifest, path)
            row.copies.filter(place=self._place).update(is_damaged=False)
        elif not is_manifest_intact(self._files.manifest(key), row):
            is_foreign = row.copies.filter(place=self._place, is_foreign=True).exists()
            panel = "" if is_foreign else Installation.mark()
            copy = replace(manifest, pinned=row.pinned, damaged=False)
            self._files.replace_manifest(copy, panel)

    def _repair_data(self, manifest: Manifest, path: str) -> None:
        original = self._folder.data(manifest.key)
        with translate_os_errors(original), original.open("rb") as file:
            chunks = verify_checksum(read_chunks(file), manifest.sha256)
            try:
                self._files.replace_data(manifest, self._pace.wrap(chunks))
            except ChecksumError as error:
                record_damage(manifest.key)
                raise _original_damaged_error(path) from error

    def _repair_key_file(self) -> None:
        place = Place.objects.get(pk=self._place.pk)
        known, current = load_key_files(place), self._files.read_key_file()
        keys = replace(known, found=current or b"")
        if keys.is_replaced and self._has_other_key_in_use():
            raise _UnrepairableError(
                say(
                    "The key file was not replaced: the destination has copies with "
                    "another key, which may need it."
                ),
                code="key_file_in_use",
                advice=say(
                    "Add a destination with another folder. Keep this one until you "
                    "no longer need its snapshots."
                ),
            )
        if keys.is_replaced and current != known.found:
            raise _UnrepairableError(
                say("The key file was not replaced: it has changed since the drill."),
                code="key_file_changed",
                advice=say("Repeat the drill."),
            )
        if keys.has_copy and keys.is_faulty:
            self._files.replace_key_file(keys.stored, current)
        store_found_key_file(place, b"")

    def _has_other_key_in_use(self) -> bool:
        """Return whether a file that this panel never read cannot be decrypted."""
        files, place = self._files, self._place
        copies = set(place.copies.values_list("snapshot__key", flat=True))
        clusters = set(place.key_copies.values_list("cluster_uuid", flat=True))
        with files.one_listing():
            return not (
                all(map(files.manifest, files.keys() - copies))
                and all(map(files.read_keys, files.key_file_times().keys() - clusters))
            )


def _original_damaged_error(path: str) -> BackendError:
    return _NoOriginalError(
        say("The panel has no intact original of the file {name}.", name=path),
        code="original_damaged",
        advice=say("Take a new snapshot of its cluster, and repeat the drill."),
    )
