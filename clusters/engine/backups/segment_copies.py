"""Index, upload, download and delete the segments of change logs at a destination."""

import logging
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial
from pathlib import Path

from django.db import IntegrityError
from django.db.models import QuerySet

from clusters.backups.change_log import ChangeLogFolder
from clusters.backups.change_log_destination import ChangeLogDestination
from clusters.backups.destination_errors import MISSING, is_damage, retry_if_damaged
from clusters.core.backups.change_log import LOG_DAMAGED, Segment
from clusters.core.errors import BackendError
from clusters.engine.backups.deletion_order import select_segment_deletions
from clusters.models import ChangeRecorder, ChangeSegment, Destination
from clusters.models.availability import ABSENT, is_here
from clusters.models.change_log import SegmentCopy, discard_damaged, record_if_lost
from clusters.models.guards.panel_state import may_make_changes

log = logging.getLogger(__name__)

# Segments are small, so a transfer takes about one round trip.
_THREADS, _BATCH, _SERIAL_BATCH = 8, 64, 16

# The cluster's UUID and the segment's name.
_Key = tuple[str, str]


def pending_segment_downloads(destination: Destination) -> QuerySet[ChangeSegment]:
    copied = SegmentCopy.objects.usable().at(destination)
    return ChangeSegment.objects.to_download().filter(copies__in=copied)


class SegmentCopier:
    """The transfers with one destination. Two processes may repeat each other's."""

    def __init__(
        self, destination: Destination, files: ChangeLogDestination, root: Path
    ) -> None:
        self._destination, self._files, self._root = destination, files, root

    def load_copies(self) -> dict[_Key, SegmentCopy]:
        copies = self._destination.segment_copies.select_related("changesegment")
        rows = copies.defer("changesegment__activity")
        return {(c.changesegment.cluster_uuid, c.changesegment.name): c for c in rows}

    def index(
        self, known: Mapping[_Key, SegmentCopy], check_stop: Callable[[], None]
    ) -> None:
        """Load `known` before the listing, or a newer copy would be forgotten."""
        found = self._files.list_segments()
        self._record_absence((known[key] for key in known.keys() - found), found)
        new = found.keys() - known.keys()
        copies = self._add(new) if new else known
        listed = [(copies[key], found[key]) for key in copies.keys() & found]
        changed = [(copy, size) for copy, size in listed if size != copy.listed_size]
        for start in range(0, len(changed), _BATCH):
            check_stop()
            self._check_sizes(dict(changed[start : start + _BATCH]))
        # A new copy may be intact, where all earlier files were damaged.
        ids = {copies[key].changesegment_id for key in new & copies.keys()}
        given_up = ChangeSegment.objects.given_up()
        retried = ids.intersection(given_up.values_list("pk", flat=True) if ids else ())
        given_up.filter(pk__in=retried).update(
            is_damaged=False, is_here=False, wanted_here=True
        )

    def _record_absence(
        self, copies: Iterable[SegmentCopy], listed: Collection[_Key]
    ) -> None:
        """Keep the copy as damaged if this panel has lost a segment that it once had.

        Otherwise it is uploaded again, or another panel has merged or expired it.
        """
        forgotten, parse = [], cache(partial(_parse_segments, listed))
        for copy in copies:
            row = copy.changesegment
            was_own = row.size and not row.is_foreign and copy.listed_size is not None
            is_needed = was_own and not (row.deleted_at or is_here(row))
            # A previous panel goes on merging until it learns of the takeover.
            is_missed = is_needed and not _is_part(row.segment, parse(row.cluster_uuid))
            if not (is_missed and may_make_changes()):
                forgotten.append(row.pk)
            elif copy.is_usable or copy.listed_size != ABSENT:
                copy.record_check(ABSENT, is_complete=False)
                record_if_lost(row)
        self._forget(forgotten)

    def _add(self, new: set[_Key]) -> dict[_Key, SegmentCopy]:
        recorded = set(map(str, ChangeRecorder.objects.values_list("pk", flat=True)))
        for is_foreign in (False, True):
            names = (key for key in new if (key[0] not in recorded) == is_foreign)
            ChangeSegment.add_names(names, is_here=False, is_foreign=is_foreign)
        rows = ChangeSegment.objects.values_list("cluster_uuid", "name", "pk")
        self._remember({pk: None for uuid, name, pk in rows if (uuid, name) in new})
        return self.load_copies()

    def _check_sizes(self, sizes: Mapping[SegmentCopy, int]) -> None:
        """A segment that was never read has no known size, so a change fetches it."""
        copies = {copy.changesegment: copy for copy in sizes}

        def check(row: ChangeSegment) -> bool:
            path = self._files.segment_path(row.cluster_uuid, row.name)
            if row.size:
                return self._files.is_complete(path, row.size, sizes[copies[row]])
            return sizes[copies[row]] > 0

        with ThreadPoolExecutor(_THREADS) as threads:
            results = list(threads.map(check, copies))
        for (row, copy), is_complete in zip(copies.items(), results, strict=True):
            if not row.size and copy.listed_size is not None:
                ChangeSegment.objects.filter(pk=row.pk).update(wanted_here=True)
            copy.record_check(sizes[copy], is_complete=is_complete)
            if not is_complete:
                record_if_lost(row)

    def update(self) -> bool:
        """Upload a batch, or else delete one; return whether there was any."""
        rows = list(ChangeSegment.pending_uploads(self._destination)[:_BATCH])
        sizes: dict[int, int | None] = {}
        failures = self._transfer(lambda r: sizes.update({r.pk: self.upload(r)}), rows)
        self._remember(sizes)
        for row in [row for row in failures if failures[row].code == LOG_DAMAGED]:
            discard_damaged(row.cluster_uuid, row.segment)
            del failures[row]
        if not failures and len(rows) < _BATCH:
            parts, expired = select_segment_deletions(self._destination)
            # One at a time, so that an interruption leaves no gap in the log.
            old = parts[:_BATCH] or expired[:_SERIAL_BATCH]
            failures = self._transfer(self._remove, old, _THREADS if parts else 1)
            self._forget([row.pk for row in old if row not in failures])
            rows += old
        for error in failures.values():
            raise error
        return bool(rows)

    def download(self) -> bool:
        """Download a batch of the requested segments; return whether there was any.

        A damaged copy is marked and not tried again. The destination is not at fault.
        """
        rows = list(pending_segment_downloads(self._destination)[:_BATCH])
        failures = self._transfer(self._download, rows)
        for row in (row for row in rows if row not in failures):
            _record_download(row)
        list_segments = cache(self._files.list_segments)
        for row, error in failures.items():
            if not is_damage(error):
                raise error
            self._files.require_key_file()  # on a wrong disk, no copy is to blame
            copy = row.copies.at(self._destination)
            if error.code == MISSING:
                self._record_absence(copy, list_segments())
            else:
                log.warning("%s at %s: %s", row, self._destination, error.text)
                copy.update(is_damaged=True)
                record_if_lost(row)
        return bool(rows)

    def fetch(self, row: ChangeSegment) -> None:
        """Download a segment, also if its copy is marked as damaged."""
        self._download(row)
        _record_download(row)

    def _transfer(
        self,
        call: Callable[[ChangeSegment], None],
        rows: Sequence[ChangeSegment],
        at_once: int = _THREADS,
    ) -> dict[ChangeSegment, BackendError]:
        failures: dict[ChangeSegment, BackendError] = {}

        def attempt(row: ChangeSegment) -> None:
            try:
                # Each further call would wait as long for an unreachable server.
                for error in list(failures.values()):
                    if not is_damage(error):
                        raise error
                call(row)
            except BackendError as error:
                failures[row] = error

        if rows:
            with ThreadPoolExecutor(at_once) as threads:
                list(threads.map(attempt, rows))
        return failures

    def upload(self, row: ChangeSegment) -> int:
        """Return the size of the stored file."""
        content = self._folder(row).read_bytes(row.segment)
        return self._files.save_segment(row.cluster_uuid, row.name, content)

    def _remove(self, row: ChangeSegment) -> None:
        self._files.remove_segment(row.cluster_uuid, row.name)

    def _download(self, row: ChangeSegment) -> None:
        folder = self._folder(row)
        read = partial(self._files.read_segment, row.cluster_uuid, row.name)
        row.size, activity = retry_if_damaged(
            lambda: folder.receive(row.segment, read())
        )
        row.activity = activity.as_json()

    def _folder(self, row: ChangeSegment) -> ChangeLogFolder:
        return ChangeLogFolder(self._root, row.cluster_uuid)

    def _remember(self, sizes: Mapping[int, int | None]) -> None:
        copies = [
            SegmentCopy(changesegment_id=pk, place=self._destination, listed_size=size)
            for pk, size in sizes.items()
        ]
        with suppress(IntegrityError):  # a row was deleted; the next sync repeats this
            SegmentCopy.objects.bulk_create(copies, ignore_conflicts=True)

    def _forget(self, ids: Sequence[int]) -> None:
        self._destination.segments.remove(*ids)


def _parse_segments(listed: Iterable[_Key], cluster_uuid: str) -> list[Segment]:
    own = (Segment.parse(name) for uuid, name in listed if uuid == cluster_uuid)
    return list(filter(None, own))


def _is_part(segment: Segment, others: Iterable[Segment]) -> bool:
    return any(one.contains(segment) for one in others)


def _record_download(row: ChangeSegment) -> None:
    fields = {"size": row.size, "activity": row.activity, "is_damaged": False}
    ChangeSegment.add(row.cluster_uuid, row.segment, **fields)
