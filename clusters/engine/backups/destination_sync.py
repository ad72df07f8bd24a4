"""Schedule and run the sync of snapshots with backup destinations."""

import base64
import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any

from django.db import InterfaceError, OperationalError, transaction
from django.db.models import QuerySet
from django.utils import timezone

from clusters.backups.change_log_destination import ChangeLogDestination
from clusters.backups.destination_errors import DAMAGED_COPY_CODES, UNSUPPORTED
from clusters.backups.repairable_destination import RepairableDestination
from clusters.core.backups.key_file import KEY_FILE, MARKER_CODES, key_file_error
from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import quote, say
from clusters.engine import epochs
from clusters.engine.backups.archive_sync import ArchiveSync, has_pending_archive
from clusters.engine.backups.copier import (
    SnapshotCopier,
    pending_deletions,
    pending_downloads,
    pending_evictions,
    pending_uploads,
)
from clusters.engine.backups.copy_index import unwritten_pins
from clusters.engine.backups.copy_repair import (
    CopyRepair,
    dequeue_repair,
    pending_repairs,
    repair_marker,
)
from clusters.engine.backups.destination_client import create_client
from clusters.engine.backups.interruption import Interrupted, Interrupter
from clusters.engine.backups.kept_keys import (
    NeededKey,
    find_kept_key,
    require_no_kept_key,
)
from clusters.engine.backups.key_file_check import check_key_file, keep_reporting
from clusters.engine.backups.key_sync import has_pending_keys, index_keys, write_keys
from clusters.engine.backups.segment_copies import (
    SegmentCopier,
    pending_segment_downloads,
)
from clusters.engine.error_isolation import ignore_errors_if_deleted
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.models import ChangeSegment, Destination, KeptKey, Snapshot, SnapshotCopy
from clusters.models.backups.key_files import store_found_key_file
from clusters.models.backups.suspect_copies import recheck_damage
from clusters.models.db.lease_owner import current_owner, find_dead_owners
from clusters.models.guards.panel_state import get_panel_state, may_make_changes

log = logging.getLogger(__name__)

LEASE = timedelta(seconds=60)
# Others may add or remove files at a destination.
LIST_INTERVAL = timedelta(minutes=10)
# One bad snapshot must not block the rest; after this many, blame the destination.
_MAX_FAILED_COPIES = 3
# A recorder uploads its segments itself, unless it has stopped or fails to.
_SEGMENT_GRACE_SECONDS = 30
_MAX_FAILURE_COUNT = 10_000  # the column is a small integer
_MIN_BACKOFF, _MAX_BACKOFF = timedelta(seconds=30), timedelta(hours=1)


def get_due_destinations() -> tuple[int, ...]:
    """Return the IDs of the destinations that need a sync now."""
    now = timezone.now()
    rows = Destination.objects.all()
    free = rows.filter(Destination.where_free(LEASE, find_dead_owners(rows)))
    return tuple(destination.pk for destination in free if _is_due(destination, now))


def _is_due(destination: Destination, now: datetime) -> bool:
    downloads = (pending_downloads(destination), pending_segment_downloads(destination))
    is_wanted = any(rows.exists() for rows in downloads)
    if is_wanted and _may_fetch(destination, now):
        return True
    wanted_at, tried_at = destination.listing_wanted_at, destination.looked_at
    if wanted_at and not (destination.code and tried_at and tried_at >= wanted_at):
        return True
    # A later time than the longest backoff is from a wrong clock.
    if (
        destination.next_try_at
        and now < destination.next_try_at < now + 2 * _MAX_BACKOFF
    ):
        return False
    if _is_listing_stale(destination) or is_wanted:
        return True
    state = get_panel_state()
    work = (
        pending_uploads(destination),
        pending_deletions(destination),
        pending_evictions(destination),
        *pending_repairs(destination),
        unwritten_pins(destination),
        ChangeSegment.pending_uploads(destination, _SEGMENT_GRACE_SECONDS),
    )
    return state.may_make_changes and (
        destination.epoch < state.epoch
        or any(queryset.exists() for queryset in work)
        or bool(destination.files_to_repair)
        or has_pending_keys(destination)
        or has_pending_archive(destination)
    )


def _may_fetch(destination: Destination, now: datetime) -> bool:
    """Return whether a download may skip the backoff.

    A restore should not wait it out: a full destination can still be read.
    """
    if destination.failures == 0 or destination.looked_at is None:
        return True
    return (
        destination.code not in DAMAGED_COPY_CODES
        and destination.looked_at < now - _MIN_BACKOFF
    )


def _is_listing_stale(destination: Destination) -> bool:
    return (
        destination.listed_at is None
        or abs(timezone.now() - destination.listed_at) > LIST_INTERVAL
    )


def acquire_destination(
    destination_id: int, owner: str, reservation: str = ""
) -> Destination | None:
    """Lease a destination; return None if it was removed or is already leased."""
    row = Destination.objects.filter(pk=destination_id)
    replacing = filter(None, (reservation, *find_dead_owners(row)))
    is_acquired = Destination.acquire(row, owner, LEASE, replacing)
    return row.filter(owner=owner).first() if is_acquired else None


def _renew(destination: Destination) -> bool:
    row = Destination.objects.filter(pk=destination.pk)
    return Destination.renew(row, destination.owner, LEASE)


def sync_destination(
    destination_id: int,
    catalog: SnapshotCatalog,
    should_stop: Callable[[], bool],
    reservation: str = "",
) -> None:
    """Sync one destination, unless another process is already doing so.

    Ends early once `should_stop()` is true; an interrupted transfer restarts later.
    """
    owner = current_owner()
    destination = acquire_destination(destination_id, owner, reservation)
    if destination is None:
        return
    try:
        with ignore_errors_if_deleted(destination):
            _sync_with_fallback(
                destination,
                catalog,
                lambda: should_stop() or not _renew(destination),
            )
    except Interrupted:
        pass
    except BackendError as error:
        _record_failure(destination, error)
    except OperationalError, InterfaceError:
        raise  # without the database nothing can be recorded
    except Exception as error:
        log.exception("Copying to %s failed.", destination)
        _record_failure(destination, _wrap_unexpected_error(error))
    finally:
        Destination.release(Destination.objects.filter(pk=destination_id), owner)


def _sync_with_fallback(
    destination: Destination, catalog: SnapshotCatalog, should_stop: Callable[[], bool]
) -> None:
    """Sync; if the server lacks a feature, retry without upload checksums."""
    try:
        _Sync(destination, catalog, should_stop).run()
    except BackendError as error:
        if error.code != UNSUPPORTED or destination.rejects_checksums:
            raise
        destination.rejects_checksums = True
        _Sync(destination, catalog, should_stop).run()


class _Sync:
    """One sync: downloads, index, keys, archives, deletions, pins, uploads, repairs.

    A failed part does not stop the next; the first error is raised at the end. An
    earlier failure stays on the destination until a copy succeeds or all work is done.
    With another key file there, the sync ends after the downloads.
    A panel that may not make changes stops after the index.
    """

    def __init__(
        self,
        destination: Destination,
        catalog: SnapshotCatalog,
        should_stop: Callable[[], bool],
    ) -> None:
        self._destination = destination
        self._catalog = catalog
        self._must_go = should_stop
        self._errors: list[BackendError] = []
        self._skipped: set[str] = set()
        self._failed_copies = 0

    def run(self) -> None:
        destination, interrupter = self._destination, Interrupter(self._must_go)
        wanted = list(pending_downloads(destination).select_related("snapshot"))
        with interrupter.polling():
            files = _open_or_repair(destination)
            _update_destination(
                destination,
                on_panel_disk=files.shares_disk_with(self._catalog.folder.root),
            )
            for copy in wanted:
                with self._collect_errors():
                    SnapshotCopier(
                        destination, files, self._catalog, interrupter
                    ).download(copy.snapshot)
            self._repeat(self._segments(files).download, interrupter)
            self._check_key_file(files)
        # A newly requested download interrupts even a running upload.
        newly_wanted = pending_downloads(destination).exclude(
            pk__in=[copy.pk for copy in wanted]
        )
        requests: list[QuerySet[Any]] = [newly_wanted]
        if not self._errors:
            requests.append(pending_segment_downloads(destination))
        interrupter = Interrupter(
            lambda: self._must_go() or any(rows.exists() for rows in requests)
        )
        with interrupter.polling():
            home = self._catalog.folder.root.parent
            may_write = partial(self._may_write, files)
            repair = CopyRepair(destination, files, self._catalog, interrupter)
            with self._collect_errors():
                self._repair(files, repair)
            copier = SnapshotCopier(destination, files, self._catalog, interrupter)
            self._update(
                files,
                repair,
                copier,
                ArchiveSync(destination, files, interrupter, home, may_write),
            )
            segments = self._segments(files)
            for step in (segments.update, repair.replace_next, copier.evict_next):
                self._repeat(partial(self._run_writing_step, files, step), interrupter)
            if may_make_changes():
                repair.request_originals()
                repair.request_newest()
        if self._errors:
            raise self._errors[0]
        _record_success(destination)

    def _check_key_file(self, files: RepairableDestination) -> None:
        """A user's request to replace it counts once, but outlasts an outage."""
        is_used = KEY_FILE in (self._destination.files_to_repair or ())
        try:
            if check_key_file(self._destination, files):
                KeptKey.drop_key_of(self._destination)
            else:
                advice = say(
                    "The panel writes it again as soon as it may make changes."
                )
                self._record(key_file_error(advice))
        except Unavailable:
            is_used = False
            raise
        finally:
            if is_used:
                dequeue_repair(self._destination, KEY_FILE)

    def _run_writing_step(
        self, files: ChangeLogDestination, step: Callable[[], bool]
    ) -> bool:
        """Run a step that changes the destination; return whether to repeat it."""
        return may_make_changes() and step() and self._may_write(files)

    def _repair(self, files: RepairableDestination, repair: CopyRepair) -> None:
        """Try each file once, so that one that is refused blocks nothing.

        An unreachable destination fails `_may_write`, and keeps the rest of its queue.
        """
        for path in self._destination.files_to_repair or ():
            if not self._may_write(files):
                return
            with self._collect_errors():
                repair.repair(path)
            dequeue_repair(self._destination, path)

    def _update(
        self,
        files: RepairableDestination,
        repair: CopyRepair,
        copier: SnapshotCopier,
        archives: ArchiveSync,
    ) -> None:
        began, segments = timezone.now(), self._segments(files)
        own = Destination.objects.filter(pk=self._destination.pk)
        wanted_at = own.values_list("listing_wanted_at", flat=True).first()
        may_write, known_segments = self._may_write(files), segments.load_copies()
        with files.one_listing():
            # First, so that no snapshot is offered for a restore without its keys.
            index_keys(self._destination, files)
            unreadable = copier.index.refresh()
            segments.index(known_segments, self._check_stop)
            recheck_damage(self._destination)
            archives.index()
            with self._collect_errors():
                unreadable -= repair.replace_manifests(unreadable if may_write else ())
            locked = files.select_other_key(unreadable)
            paths = _name_unreadable_files(self._destination, files, unreadable, locked)
            _update_destination(
                self._destination,
                listed_at=began,
                unreadable_files=paths or None,
                has_other_key=bool(locked),
            )
            if wanted_at:
                own.filter(listing_wanted_at=wanted_at).update(listing_wanted_at=None)
            if not may_write:
                return
            with self._collect_errors():
                files.clean_up()
                files.make_private()
        with self._collect_errors():
            write_keys(self._destination, files)
        with self._collect_errors():
            archives.update()
        if not self._destination.failures and not self._errors:
            # `add-destination` does not wait for the copies.
            _record_success(self._destination)
        while self._failed_copies < _MAX_FAILED_COPIES:
            with self._collect_errors():
                copier.delete_removed()
            with self._collect_errors():
                copier.index.write_pins()
            if not (rows := self._next_round()):
                return
            for row in rows:
                self._copy(copier, row)
                _record_versioning(self._destination, files)
                if not self._may_write(files):  # a backlog can take hours
                    return
            with self._collect_errors():  # a revocation must not wait for a backlog
                write_keys(self._destination, files)
            with self._collect_errors():
                archives.update()

    def _check_stop(self) -> None:
        if self._must_go():
            raise Interrupted

    def _segments(self, files: ChangeLogDestination) -> SegmentCopier:
        return SegmentCopier(self._destination, files, self._catalog.folder.root)

    def _repeat(self, batch: Callable[[], bool], interrupter: Interrupter) -> None:
        with self._collect_errors():
            while batch():
                interrupter.check()

    def _may_write(self, files: ChangeLogDestination) -> bool:
        """Read the epoch, record the panel's, and return whether it makes changes."""
        if not _renew(self._destination):
            raise Interrupted
        if may_make_changes():
            files.require_key_file()
        if epochs.read_destination_epoch(self._destination, files):
            with self._collect_errors():  # deletions must still free a full disk
                epochs.record_at_destination(self._destination, files)
        return may_make_changes()

    def _next_round(self) -> list[Snapshot]:
        """Return each cluster's newest missing snapshot, smallest first."""
        newest: dict[str, Snapshot] = {}
        for row in (
            pending_uploads(self._destination)
            .exclude(key__in=self._skipped)
            .defer("manifest")
        ):
            newest.setdefault(row.cluster_uuid, row)
        return sorted(newest.values(), key=lambda row: row.size)

    def _copy(self, copier: SnapshotCopier, row: Snapshot) -> None:
        if self._failed_copies >= _MAX_FAILED_COPIES:
            return
        try:
            has_arrived = copier.upload(row)
        except BackendError as error:
            self._record(error)
            if error.code != "snapshot_damaged":  # not the destination's fault
                self._failed_copies += 1
            has_arrived = False
        if not has_arrived:
            self._skipped.add(row.key)
            return
        _update_destination(
            self._destination, rejects_checksums=self._destination.rejects_checksums
        )
        if not self._errors:
            _record_success(self._destination)

    @contextmanager
    def _collect_errors(self) -> Iterator[None]:
        try:
            yield
        except BackendError as error:
            self._record(error)

    def _record(self, error: BackendError) -> None:
        """Store the first error at once: the rest of the sync may take hours."""
        if error.code == UNSUPPORTED and not self._destination.rejects_checksums:
            raise error
        if not self._errors:
            self._errors.append(error)
            _record_failure(self._destination, error)


def _name_unreadable_files(
    destination: Destination,
    files: ChangeLogDestination,
    keys: set[str],
    locked: set[str],
) -> list[str]:
    """Leave out the manifests that this sync deletes, or writes with their data."""
    rows = Snapshot.objects.filter(key__in=keys)
    copied = pending_uploads(destination) | Snapshot.objects.exclude(deleted_at=None)
    handled = rows.filter(pk__in=copied).values_list("key", flat=True) if keys else ()
    return sorted(
        files.data_path(key) if key in locked else files.manifest_path(key)
        for key in keys.difference(handled)
    )


def _open_or_repair(destination: Destination) -> RepairableDestination:
    try:
        return open_destination(destination)
    except BackendError as error:
        if error.code not in MARKER_CODES:
            raise
        with keep_reporting(error):
            is_repaired = repair_marker(destination)
        if not is_repaired:
            require_no_kept_key(destination, create_client(destination), error)
            raise
    return open_destination(destination)


def open_destination(destination: Destination) -> RepairableDestination:
    files = create_client(destination)
    if kept := find_kept_key(destination, files, KeptKey.load_all()):
        _adopt_key(destination, kept)
        files = create_client(destination)
    secrets = destination.secrets
    is_known = SnapshotCopy.objects.at(destination).exists()
    # Setting up an empty destination would be a change.
    is_known = is_known or not may_make_changes()
    identity = files.initialize(secrets.passphrase, is_known=is_known)
    _record_versioning(destination, files)
    locked = ""
    with suppress(BackendError):  # only archives need the key file, and report it
        locked = base64.b64encode(files.archive_keys()[1]).decode()
    if (identity, locked) != (secrets.identity, secrets.locked_identity):
        is_tested = bool(locked and not secrets.identity)
        _store_identity(destination, identity, locked, is_tested=is_tested)
    return files


@transaction.atomic
def _adopt_key(destination: Destination, kept: NeededKey) -> None:
    """The sync then writes the marker and the key file, as for any other loss."""
    identity, locked = kept.secrets.identity, kept.secrets.locked_identity
    _store_identity(destination, identity, locked, is_tested=kept.files.is_tested)
    if kept.files.is_replaced and kept.files.is_tested:  # as a user's repair does
        store_found_key_file(destination, kept.files.found)
        destination.files_to_repair = [KEY_FILE]
        _update_destination(destination, files_to_repair=[KEY_FILE])


@transaction.atomic
def _store_identity(
    destination: Destination, identity: str, locked: str, *, is_tested: bool
) -> None:
    """Replace the passphrase, and keep credentials that a user changed meanwhile."""
    rows = Destination.objects.select_for_update().filter(pk=destination.pk)
    current = rows.first() or destination
    opened = replace(current.secrets, identity=identity, locked_identity=locked)
    destination.where, destination.is_key_file_tested = current.where, is_tested
    destination.seal_secrets(replace(opened, passphrase=""))
    _update_destination(
        destination,
        sealed_secrets=destination.sealed_secrets,
        is_encrypted=bool(identity),
        is_key_file_tested=is_tested,
    )


def _wrap_unexpected_error(error: Exception) -> BackendError:
    return BackendError(
        say("Copying failed unexpectedly: {why}", why=quote(repr(error), 200)),
        code="place_error",
        advice=say("The worker's log has the details."),
    )


def _record_versioning(destination: Destination, files: ChangeLogDestination) -> None:
    if files.is_versioned is not None:
        _update_destination(destination, is_versioned=files.is_versioned)


def _record_success(destination: Destination) -> None:
    _record_outcome(
        destination,
        looked_at=timezone.now(),
        failures=0,
        next_try_at=None,
        code="",
        reason={},
        cure={},
    )


def _record_failure(destination: Destination, error: BackendError) -> None:
    """Store the error and schedule the next try with exponential backoff."""
    backoff = min(_MIN_BACKOFF * 2 ** min(destination.failures, 10), _MAX_BACKOFF)
    _record_outcome(
        destination,
        code=error.code,
        reason=error.text.as_json(),
        cure=error.advice.as_json(),
        looked_at=timezone.now(),
        failures=min(destination.failures + 1, _MAX_FAILURE_COUNT),
        next_try_at=timezone.now() + backoff,
    )


def _record_outcome(destination: Destination, **changes: object) -> None:
    """Store nothing if another worker has taken the destination over."""
    Destination.objects.filter(pk=destination.pk, owner=destination.owner).update(
        **changes
    )


def _update_destination(destination: Destination, **changes: object) -> None:
    Destination.objects.filter(pk=destination.pk).update(**changes)
