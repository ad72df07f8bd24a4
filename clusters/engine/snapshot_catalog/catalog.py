"""Snapshot catalog: the files in the snapshot folder and their database index."""

import logging
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from django.db import transaction
from django.utils import timezone

from clusters.backups.folder import SnapshotFolder
from clusters.core.backups.change_log import SEGMENT_FOLDER
from clusters.core.backups.manifest import Manifest, SnapshotReason
from clusters.core.backups.retention import key_drops
from clusters.core.errors import BackendError
from clusters.core.quantities import DISK_NEEDED
from clusters.core.text import Text, say
from clusters.engine.snapshot_catalog.change_logs import LogRetention, index_segments
from clusters.engine.snapshot_catalog.previous_panel import (
    keep_replaced,
    report_lost_bases,
)
from clusters.engine.snapshot_catalog.retention import (
    apply_retention,
    evict,
    list_expiring_final,
    spare_newest_data,
)
from clusters.engine.snapshot_catalog.stale_schedules import (
    find_unlisted_copies,
    mark_stale_schedules,
)
from clusters.models import (
    Cluster,
    ClusterMigration,
    Destination,
    Operation,
    Snapshot,
    SnapshotCopy,
    SnapshotSchedule,
)
from clusters.models.availability import Availability, get_availability, is_on_disk
from clusters.models.backups.clock_guard import check_clock
from clusters.models.backups.folder_identity import require_folder
from clusters.models.backups.history import load_history
from clusters.models.backups.panel_settings import read_panel_settings
from clusters.models.backups.snapshot_capacity import (
    SnapshotsByCluster,
    get_available_bytes,
    get_keys_in_use,
    load_snapshots_by_cluster,
)
from clusters.models.backups.snapshot_damage import record_damage
from clusters.models.guards.panel_state import may_make_changes
from clusters.models.operation import ACTIVE_STATES
from clusters.models.snapshot import STAYS_LOCAL

log = logging.getLogger(__name__)


class SnapshotCatalog:
    """The panel's snapshots, used by operation steps and periodic maintenance."""

    def __init__(self, folder: SnapshotFolder, max_bytes: int) -> None:
        self.folder = folder
        self.max_bytes = max_bytes

    def is_usable(self, *, writing: bool = True) -> bool:
        """Return whether this process has the panel's snapshot folder; log if not."""
        try:
            require_folder(self.folder.root, writing=writing)
        except BackendError as error:
            log.warning("%s %s", error.text, error.advice)
            return False
        return True

    def available_bytes(
        self, cluster_name: str, reason: SnapshotReason = SnapshotReason.SCHEDULED
    ) -> int:
        """Return the bytes that the disk cap leaves for a cluster's next snapshot."""
        return get_available_bytes(
            self.cluster_uuid(cluster_name), self.max_bytes, reason
        )

    def make_room(self, needed: int, keep: str = "") -> int:
        """Delete analysis snapshots until `needed` bytes fit; return the free bytes."""
        if (free := self.folder.free()) >= needed:
            return free
        self._read_protections()
        rows = Snapshot.objects.on_disk().filter(STAYS_LOCAL, deleted_at=None)
        rows = rows.filter(copies=None).exclude(key__in={keep, *get_keys_in_use()})
        for key in rows.order_by("taken_at").values_list("key", flat=True):
            if free < needed and spare_newest_data({key}):
                rows.filter(key=key).update(deleted_at=timezone.now(), is_settled=False)
                self._apply_pending_changes()
                free = self.folder.free()
        return free

    def make_room_for_backup(self, needed: int) -> int:
        """Do as `make_room`, then give up deleted clusters' default final snapshots."""
        free = self.make_room(needed)
        for key in list_expiring_final() if free < needed else ():
            if free < needed and key not in get_keys_in_use():
                log.warning("Removing the final snapshot %s: the disk is full", key)
                evict(key)
                self._apply_pending_changes()
                free = self.folder.free()
        return free

    def cluster_uuid(self, name: str) -> str:
        return str(Cluster.objects.values_list("pk", flat=True).get(name=name))

    def find_by_operation(self, operation: str, cluster_name: str) -> Manifest | None:
        """Return the snapshot that an operation has finished, on any worker.

        Only a migration or a clone can write other snapshots of it meanwhile.
        """
        return self.find_by_writer(operation, self.cluster_uuid(cluster_name))

    def find_by_writer(self, operation: str, cluster_uuid: str) -> Manifest | None:
        """Do as `find_by_operation`, also for a cluster that the panel lacks."""
        require_folder(self.folder.root)
        self._remove_partial_files(idle=cluster_uuid)
        self.index()
        row = Snapshot.objects.filter(manifest__operation=operation).first()
        return Manifest.from_json(row.manifest) if row else None

    def save(
        self,
        manifest: Manifest,
        chunks: Iterable[bytes],
        guard: Callable[[], None],
        complete: Callable[[Manifest, Path], Manifest] = lambda manifest, _: manifest,
    ) -> Manifest:
        """Store a new snapshot, without checking the disk cap.

        It never replaces another one, so use the key of the returned manifest.
        """
        require_folder(self.folder.root)
        schedule = SnapshotSchedule.objects.filter(
            cluster__name=manifest.cluster
        ).first()
        numbered = replace(
            manifest,
            sequence=self._next_sequence(manifest),
            schedule_version=schedule.version if schedule else 0,
            panel_settings=read_panel_settings(manifest.cluster, manifest.cluster_uuid),
        )
        if manifest.reason != SnapshotReason.POINT_IN_TIME:
            history = load_history(manifest.cluster_uuid)
            branch = history.describe_next(numbered)
            numbered = replace(numbered, branch=branch)
        return self.folder.save(numbered, chunks, guard, complete)

    def _next_sequence(self, manifest: Manifest) -> int:
        """Return the key's next sequence number, counting remote-only snapshots too."""
        prefix = manifest.key.rpartition("-r")[0] + "-r"
        rows = Snapshot.objects.filter(key__startswith=prefix)
        keys = self.folder.keys() | set(rows.values_list("key", flat=True))
        keys |= self.folder.unfinished()  # a migration may be copying the same cluster
        suffixes = (
            key.removeprefix(prefix).partition("-")[2]
            for key in keys
            if key.startswith(prefix)
        )
        return max((int(s) + 1 if s.isdecimal() else 1 for s in suffixes), default=0)

    def find_local(self, key: str) -> Manifest | None:
        """Return a snapshot's manifest, unless its file must be downloaded first."""
        is_replaced = Snapshot.objects.on_disk().to_download().filter(key=key).exists()
        return None if is_replaced else self.folder.manifest(key)

    def request_download(self, key: str) -> Text | None:
        """Request a remote-only or damaged snapshot and return the download's status.

        Returns None if no destination has a usable copy.
        """
        require_folder(self.folder.root)
        self.repair_manifest(key)
        rows = Snapshot.objects.filter(key=key, deleted_at=None)
        remote = rows.fetchable()
        copies = SnapshotCopy.usable().filter(snapshot__in=remote)
        destinations = list(Destination.objects.filter(copies__in=copies))
        if not destinations:
            return None
        remote.update(wanted_here=True)
        if all(destination.code for destination in destinations):
            return say(
                "The snapshot is at the destination {place}: {why}",
                place=destinations[0].name,
                why=Text.from_json(destinations[0].reason),
            )
        return say("The snapshot is being copied to the panel's disk.")

    def repair_manifest(self, key: str) -> None:
        """Write a manifest again from its row, if the file is damaged or gone."""
        if not self.folder.has_damaged_manifest(key):
            return
        with transaction.atomic():
            rows = Snapshot.objects.on_disk().filter(key=key, deleted_at=None)
            if row := rows.select_for_update().first():
                log.warning("The manifest of %s was damaged; writing it again", row)
                manifest = replace(Manifest.from_json(row.manifest), pinned=row.pinned)
                self.folder.replace_manifest(key, manifest)

    def record_verification(self, key: str, verification: Mapping[str, Any]) -> None:
        """Store a verification result in the manifest and in the database."""
        self._update_manifest(key, proof=verification, damaged=False)

    def set_expiry(self, key: str, expires_at: int) -> None:
        self._update_manifest(key, expires_at=expires_at)

    def clear_damage(self, key: str) -> None:
        self._update_manifest(key, damaged=False)

    @transaction.atomic
    def _update_manifest(self, key: str, **changes: Any) -> None:
        """Update a manifest and its row; the row lock excludes other writers."""
        rows = Snapshot.objects.filter(key=key)
        row = rows.select_for_update().first()
        for name in ("keys_dropped_at", "damaged"):
            if row and (value := row.manifest.get(name)):
                changes.setdefault(name, value)  # the file may lack it
        self.folder.change(key, **changes)
        if row is not None:
            known = self.folder.manifest(key) or Manifest.from_json(row.manifest)
            new = Snapshot.of(key, replace(known, **changes))
            rows.update(manifest=new.manifest, proven_at=new.verified_at)

    def maintain(self) -> None:
        """Index the folder, apply retention, and carry out deletions and pins."""
        if not self.is_usable(writing=False):
            return
        self.folder.uploads.clean_up()
        self.folder.imports.expire(Operation.get_import_files)
        self._remove_partial_files()
        self.index()
        self._check_sizes()
        with _logging_failure(SEGMENT_FOLDER):
            index_segments(self.folder.root)
        if not may_make_changes():
            return
        self._apply_pending_changes()  # frees a full disk before anything is written
        if self.folder.root.is_dir():
            self.make_room_for_backup(DISK_NEEDED)  # for the change logs
        self._read_protections()
        undecided = find_unlisted_copies()  # before a listing can change the schedules
        mark_stale_schedules(self.folder.root)
        clusters = load_snapshots_by_cluster()
        self._record_key_drops(clusters)
        logs, clock = LogRetention(self.folder.root), check_clock()
        with _logging_failure(SEGMENT_FOLDER):
            if not clock.wait:
                logs.expire()
            logs.remove_files()
        apply_retention(clusters, self.max_bytes, logs, undecided, clock=clock)
        self._apply_pending_changes()

    def _check_sizes(self) -> None:
        rows = Snapshot.objects.here().filter(deleted_at=None)
        for key, size in rows.values_list("key", "size"):
            if self.folder.measure(key) not in {None, size}:
                log.warning("The file of %s has the wrong size", key)
                record_damage(key)

    def _read_protections(self) -> None:
        """Load pins and key-drop protections from the manifests.

        A manifest wins over its row, which may come from an older database.
        """
        rows = Snapshot.objects.on_disk().filter(is_settled=True, pinned=False)
        for key, dropped_at in rows.values_list("key", "manifest__keys_dropped_at"):
            found = self.folder.protections(key)
            if "pinned" in found:
                rows.filter(key=key).update(pinned=True)
            if "pinned" in found or (found and not dropped_at):
                with _logging_failure(key):
                    self._update_manifest(key)

    def _record_key_drops(self, clusters: SnapshotsByCluster) -> None:
        """Store key-drop protections, which must outlast the revealing snapshot."""
        for snapshots in clusters.values():
            drops = key_drops(snapshots)
            for one in snapshots:
                if one.key in drops and not one.keys_dropped_at:
                    self._record_key_drop(one.key, drops[one.key])

    @transaction.atomic
    def _record_key_drop(self, key: str, at: float) -> None:
        """Store one protection; the row keeps it even if the manifest write fails."""
        rows = Snapshot.objects.filter(key=key)
        if row := rows.select_for_update().first():
            rows.update(manifest=row.manifest | {"keys_dropped_at": at})
            with _logging_failure(key):
                self._update_manifest(key, keys_dropped_at=at)

    def index(self) -> None:
        """Update the database index to match the folder.

        Rows are read first, so a snapshot finished meanwhile is not marked as missing.
        """
        require_folder(self.folder.root, writing=False)
        rows = Snapshot.objects.order_by()
        known = set(rows.values_list("key", flat=True))
        local = set(rows.on_disk().values_list("key", flat=True))
        on_disk = self.folder.keys()
        if gone := local - on_disk:
            for key in gone:
                with _logging_failure(key):
                    self.repair_manifest(key)
            gone -= self.folder.keys()
        self._mark_missing(gone)
        for key in (known - local) & on_disk:  # unless it is being evicted
            rows.filter(key=key, is_settled=True).update(
                is_here=True, wanted_here=False
            )
        found = ((key, self.folder.manifest(key)) for key in sorted(on_disk - known))
        new = [Snapshot.of(key, manifest) for key, manifest in found if manifest]
        Snapshot.objects.bulk_create(new, ignore_conflicts=True)

    def _mark_missing(self, gone: Collection[str]) -> None:
        """Mark files as missing locally; drop rows that have no copy either."""
        for key in gone:
            keep_replaced(key)
            Snapshot.objects.filter(key=key).update(is_here=False)
        without_files = Snapshot.objects.without_files().filter(is_settled=True)
        awaited = report_lost_bases(without_files.filter(deleted_at=None))
        without_files.exclude(key__in=awaited).delete()

    def _apply_pending_changes(self) -> None:
        """Apply pending deletions, then pins: writing a pin needs free space."""
        pending = Snapshot.objects.filter(is_settled=False)
        for row in sorted(pending, key=lambda row: row.deleted_at is None):
            with _logging_failure(row.key):
                self._apply_pending_change(row)
        self._mark_missing(())

    def _apply_pending_change(self, row: Snapshot) -> None:
        unchanged = Snapshot.objects.filter(
            pk=row.pk,
            is_settled=False,
            pinned=row.pinned,
            deleted_at__isnull=not row.deleted_at,
        )
        is_fetchable = get_availability(row) is Availability.FETCHABLE
        is_evicted = is_fetchable and not (is_on_disk(row) or row.pinned)
        if row.deleted_at is None:
            self._update_manifest(row.key, pinned=row.pinned)
        if row.deleted_at is None and not is_evicted:
            unchanged.update(is_settled=True)
        elif row.key not in get_keys_in_use():  # an operation may have just begun
            self.folder.remove(row.key)
            unchanged.update(is_here=False, is_settled=True)

    def _remove_partial_files(self, idle: str = "") -> None:
        """Clean up partial files that no operation or download is writing.

        Files are listed before their writers, so one that is begun meanwhile is safe.
        `idle` is the cluster of the calling operation.
        """
        unfinished = self.folder.unfinished()
        if not unfinished:
            return
        running = Operation.objects.filter(state__in=ACTIVE_STATES)
        # An operation without a cluster writes beside its source.
        subjects = running.values_list("cluster", "request__snapshot")
        busy = {str(one).partition("/")[0] for pair in subjects for one in pair} - {
            idle
        }
        migrations = ClusterMigration.objects.filter(operation__in=running)
        busy |= set(map(str, migrations.values_list("source", flat=True)))
        clones = running.filter(request__has_key="clone")
        busy |= {one.request["clone"]["cluster_uuid"] for one in clones.defer("plan")}
        downloading = Snapshot.objects.to_download()
        for key in unfinished - set(downloading.values_list("key", flat=True)):
            if key.partition("/")[0] not in busy:
                with _logging_failure(key):
                    self.folder.clean_up(key)


@contextmanager
def _logging_failure(key: str) -> Iterator[None]:
    """Log errors, so that one unwritable snapshot does not stop all backups."""
    try:
        yield
    except BackendError as error:
        log.warning("Cannot update the snapshot %s: %s", key, error.text)
