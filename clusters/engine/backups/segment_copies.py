"""Index, upload, download and delete the segments of change logs at a destination."""

import logging
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from django.db import IntegrityError
from django.db.models import QuerySet

from clusters.backups.change_log import ChangeLogFolder
from clusters.backups.change_log_destination import ChangeLogDestination
from clusters.core.backups.change_log import LOG_DAMAGED
from clusters.core.errors import BackendError
from clusters.engine.backups.copier import DAMAGED_COPY_CODES
from clusters.engine.backups.copy_inspection import open_read_only
from clusters.engine.snapshot_catalog.change_logs import removable_segments
from clusters.models import ChangeRecorder, ChangeSegment, Place
from clusters.models.change_log import discard_damaged, mark_damaged

log = logging.getLogger(__name__)

# Segments are small, so a transfer takes about one round trip.
_THREADS, _BATCH = 8, 64

_BAD_FILE_CODES = {*DAMAGED_COPY_CODES, LOG_DAMAGED}
_DAMAGED_CODES = _BAD_FILE_CODES - {"copy_missing"}
_Copy = ChangeSegment.places.through


def pending_segment_downloads(destination: Place) -> QuerySet[ChangeSegment]:
    return destination.segments.filter(wanted_here=True, is_here=False)


class SegmentCopier:
    """The transfers with one destination. Two processes may repeat each other's."""

    def __init__(
        self, destination: Place, files: ChangeLogDestination, root: Path
    ) -> None:
        self._destination, self._files, self._root = destination, files, root

    def load_copies(self) -> dict[tuple[str, str], int]:
        """Map the cluster UUID and name of each known copy to its segment's ID."""
        copies = self._destination.segments.values_list("cluster_uuid", "name", "pk")
        return {(uuid, name): pk for uuid, name, pk in copies}

    def index(self, known: Mapping[tuple[str, str], int]) -> None:
        """Load `known` before the listing, or a newer copy would be forgotten."""
        found = self._files.list_segments()
        self._forget([known[key] for key in known.keys() - found])
        if not (new := found - known.keys()):
            return
        recorded = set(map(str, ChangeRecorder.objects.values_list("pk", flat=True)))
        for is_foreign in (False, True):
            names = (key for key in new if (key[0] not in recorded) == is_foreign)
            ChangeSegment.add_names(names, is_here=False, is_foreign=is_foreign)
        rows = ChangeSegment.objects.values_list("cluster_uuid", "name", "pk")
        self._remember(ids := [pk for uuid, name, pk in rows if (uuid, name) in new])
        # A new copy may be intact, where all earlier ones were damaged.
        given_up = ChangeSegment.objects.filter(is_damaged=True)
        retried = set(given_up.values_list("pk", flat=True)).intersection(ids)
        given_up.filter(pk__in=retried).update(
            is_damaged=False, is_here=False, wanted_here=True
        )

    def update(self) -> bool:
        """Upload a batch, or else delete one; return whether there was any.

        Uploads go first, so a merged segment arrives before its parts are deleted.
        """
        rows = list(ChangeSegment.pending_uploads(self._destination)[:_BATCH])
        failures = self._transfer(self._upload, rows)
        self._remember([row.pk for row in rows if row not in failures])
        for row in [row for row in failures if failures[row].code == LOG_DAMAGED]:
            discard_damaged(row.cluster_uuid, row.segment)
            del failures[row]
        if not failures and len(rows) < _BATCH:
            old = list(removable_segments().filter(places=self._destination)[:_BATCH])
            failures = self._transfer(self._remove, old)
            self._forget([row.pk for row in old if row not in failures])
            rows += old
        for error in failures.values():
            raise error
        return bool(rows)

    def download(self) -> bool:
        """Download a batch of the requested segments; return whether there was any."""
        rows = list(pending_segment_downloads(self._destination)[:_BATCH])
        failures = self._transfer(self._download, rows)
        for row in (row for row in rows if row not in failures):
            fields = {"size": row.size, "activity": row.activity}
            ChangeSegment.add(row.cluster_uuid, row.segment, **fields)
        for row, error in failures.items():
            if error.code == "copy_missing":
                self._forget([row.pk])
            elif error.code in _DAMAGED_CODES:
                self._download_elsewhere(row, error)
            else:
                raise error
        return bool(rows)

    def _download_elsewhere(self, row: ChangeSegment, damage: BackendError) -> None:
        """Use another destination's copy, or give up a segment that has no intact one.

        Raise `damage` while a copy cannot be read. A missing copy counts as unreadable,
        since its disk may not be mounted.
        """
        is_undecided = False
        for other in row.places.exclude(pk=self._destination.pk):
            try:
                chunks = open_read_only(other).read_segment(row.cluster_uuid, row.name)
                size, activity = self._folder(row).receive(row.segment, chunks)
            except BackendError as error:
                is_undecided |= error.code not in _DAMAGED_CODES
                continue
            log.warning("%s at %s: %s", row, self._destination, damage.text)
            fields = {"size": size, "activity": activity.as_json()}
            ChangeSegment.add(row.cluster_uuid, row.segment, **fields)
            return
        if is_undecided:
            raise damage
        mark_damaged(row.cluster_uuid, [row.segment])

    def _transfer(
        self, call: Callable[[ChangeSegment], None], rows: Sequence[ChangeSegment]
    ) -> dict[ChangeSegment, BackendError]:
        failures: dict[ChangeSegment, BackendError] = {}

        def attempt(row: ChangeSegment) -> None:
            try:
                # Each further call would wait as long for an unreachable server.
                for error in list(failures.values()):
                    if error.code not in _BAD_FILE_CODES:
                        raise error
                call(row)
            except BackendError as error:
                failures[row] = error

        if rows:
            with ThreadPoolExecutor(_THREADS) as threads:
                list(threads.map(attempt, rows))
        return failures

    def _upload(self, row: ChangeSegment) -> None:
        content = self._folder(row).read_bytes(row.segment)
        self._files.save_segment(row.cluster_uuid, row.name, content)

    def _remove(self, row: ChangeSegment) -> None:
        self._files.remove_segment(row.cluster_uuid, row.name)

    def _download(self, row: ChangeSegment) -> None:
        folder = self._folder(row)
        chunks = self._files.read_segment(row.cluster_uuid, row.name)
        row.size, activity = folder.receive(row.segment, chunks)
        row.activity = activity.as_json()

    def _folder(self, row: ChangeSegment) -> ChangeLogFolder:
        return ChangeLogFolder(self._root, row.cluster_uuid)

    def _remember(self, ids: Sequence[int]) -> None:
        copies = [_Copy(changesegment_id=pk, place=self._destination) for pk in ids]
        with suppress(IntegrityError):  # a row was deleted; the next sync repeats this
            _Copy.objects.bulk_create(copies, ignore_conflicts=True)

    def _forget(self, ids: Sequence[int]) -> None:
        self._destination.segments.remove(*ids)
