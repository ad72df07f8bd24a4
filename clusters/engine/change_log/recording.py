"""Record one cluster's changes in segments, for as long as this process leases it."""

import math
import threading
import time
import zlib
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from typing import Any

from django.db import connection, transaction
from django.db.models import Max
from django.utils import timezone

from clusters.backups.change_log import (
    CHANGES,
    LEASE,
    Activity,
    ChangeLogFolder,
    Record,
    pack_records,
)
from clusters.core.backups.change_log import (
    CLOCK_STEP_SECONDS,
    DEFAULT_UPLOAD_SECONDS,
    EXPECTED_GAPS,
    MAX_BACKLOG,
    PERIOD_SECONDS,
    GapReason,
    Segment,
    get_etcd_id,
    name_log,
)
from clusters.core.backups.revisions import MARGIN
from clusters.core.backups.storage_warnings import FULL, MESSAGES
from clusters.core.errors import BackendError, PanelError
from clusters.core.keyspace import errors
from clusters.core.quantities import DISK_NEEDED
from clusters.core.text import NOTHING, Text, say
from clusters.disk import exists, translate_os_errors
from clusters.engine.backups.scheduler import start_base_snapshot
from clusters.engine.change_log.leases import LEASE_DURATION
from clusters.engine.external.advice import CHANGE_CREDENTIALS
from clusters.engine.health.threads import database_slot
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.engine.snapshot_catalog.change_logs import measure_logs
from clusters.engine.snapshot_catalog.previous_panel import (
    find_later_run,
    require_listings,
)
from clusters.etcd.auth_errors import CREDENTIALS_REJECTED, CREDENTIALS_REQUIRED
from clusters.etcd.keyspace.change_stream import ChangeStream
from clusters.models import ChangeRecorder, ChangeSegment
from clusters.models.backups.clock_guard import read_uptime
from clusters.models.change_log import require_local
from clusters.models.db.clock import database_now
from clusters.models.guards.panel_state import require_active_panel

SEGMENT_SECONDS = float(DEFAULT_UPLOAD_SECONDS)
USERS_SECONDS = 30.0
# How long a gap is put off while a destination may have the missed changes.
COPIES_SECONDS = 90.0
_RETRY_SECONDS = 2.0
# Often enough to find the TTL of a lease of 2 s.
_READ_SECONDS = 0.5
# The time that the watch has to reach the revision of a read.
_SYNC_SECONDS, _SYNC_POLL_SECONDS = 2.0, 0.02
_MAX_SEGMENT_BYTES = 32 << 20
_FROZEN_SECONDS = 2.0
_MAX_LEASES = 100_000
# A held segment that is not merged within this time is uploaded as it is.
_MERGE_GRACE_SECONDS = 15


class _GapError(Exception):
    """The log cannot be continued."""

    def __init__(self, reason: GapReason) -> None:
        self.reason = reason


class _LeaseLostError(Exception):
    """Another process records the cluster, or continuous backup is off."""


@dataclass(slots=True)
class _Pending:
    """The changes up to `revision` that are not in a segment yet."""

    revision: int
    tail: int
    records: list[Record] = field(default_factory=list)
    activity: Activity = field(default_factory=Activity)
    size: int = 0
    until: float = 0
    is_timed: bool = False

    def add(self, at: float, message: bytes, events: Any, leases: set[int]) -> None:
        """Raise _GapError unless the events continue the log."""
        last, tails, counts = self.revision, {self.revision: 0}, [0, 0]
        for event in events:
            kv = event.kv
            if not last <= (revision := kv.mod_revision) <= last + 1:
                raise _GapError(GapReason.COMPACTED)
            last = revision
            tails[last] = zlib.crc32(kv.SerializeToString(), tails.get(last, 0))
            counts[event.type] += last > self.revision
            leases.add(kv.lease)
        # A checksum is 0 if the revision's changes were not seen.
        if self.tail and tails[self.revision] not in {0, self.tail}:
            raise _GapError(GapReason.RESET)
        if last > self.revision:
            self.until, self.size = max(at, self.until), self.size + len(message)
            self.records.append((CHANGES, self.until, message))
            self.activity.add(self.until, *counts)
        self.revision, self.tail = last, tails[last] or self.tail


class Recording:
    """Each cycle collects changes, asks etcd for its revision, and stores a segment.

    The times of arrival count as exact if the watch was up to date before and after.
    """

    def __init__(
        self, row: ChangeRecorder, catalog: SnapshotCatalog, stop: threading.Event
    ) -> None:
        self._row, self._catalog, self._stop = row, catalog, stop
        self._own = ChangeRecorder.objects.filter(pk=row.pk, owner=row.owner)
        self._folder = ChangeLogFolder(catalog.folder.root, str(row.pk))
        self._pending = _Pending(row.revision, row.tail)
        self._known_leases, self._new_leases = {0}, set[int]()
        # etcd's answers about leases, which go into the next segment.
        self._ttls: list[bytes] = []
        self._gap: GapReason | None = None
        self._missed_since: float | None = None
        self._is_duplex = False
        # Added to the monotonic clock, it gives the database's time, plus an error.
        self._offset = self._error = 0.0
        # How long the machine has been suspended, which the monotonic clock leaves out.
        self._asleep = 0.0
        self._stored_at = self._taken_at = 0.0

    def run(self) -> None:
        with suppress(_LeaseLostError, ChangeRecorder.DoesNotExist):
            while not self._stop.is_set():
                self._attempt()
                self._stop.wait(_RETRY_SECONDS)

    def _attempt(self) -> None:
        try:
            self._connect_and_record()
        except _GapError as gap:
            self._gap = gap.reason
        except PanelError as error:
            with database_slot():
                is_login = error.code in {CREDENTIALS_REJECTED, CREDENTIALS_REQUIRED}
                is_external = is_login and not self._row.schedule.cluster.is_managed
                self._renew(
                    error.text, CHANGE_CREDENTIALS if is_external else error.advice
                )

    def _connect_and_record(self) -> None:
        with database_slot():
            self._row = row = self._own.select_related("schedule__cluster").get()
            self._read_clock()
            _require_space(self._catalog)
            etcd_id = row.schedule.cluster.etcd_id
            connect = prepare_session(row.schedule.cluster)
        with connect(b"") as session:
            self._pending = _Pending(row.revision, row.tail)
            gap = self._find_gap(session.revision - row.revision, etcd_id)
            if gap in {GapReason.BACKLOG, GapReason.COMPACTED} and self._skip_stored():
                return
            self._missed_since = None
            if gap:
                self._mark_confirmed_time()
                self._pending = _Pending(session.revision, 0)
            elif abs(self._now() - row.confirmed_at) > PERIOD_SECONDS:
                self._mark_confirmed_time()  # an outage, or an unseen clock step
            # The last known revision shows whether the history is the same, and 3.4.23
            # would omit compacted deletes at the next. But it may be too large to read.
            start = self._pending.revision + (gap == GapReason.BACKLOG)
            # The cheaper kind of watch comes first, and the other if it ends at once.
            is_duplex, self._is_duplex = self._is_duplex, not self._is_duplex
            with closing(ChangeStream(session, start, is_duplex=is_duplex)) as stream:
                if gap:
                    self._begin_log(stream, etcd_id, gap)
                self._record(stream, is_duplex=is_duplex)

    def _find_gap(self, missed: int, etcd_id: str) -> GapReason | None:
        if not etcd_id:
            raise errors.unavailable_error(say("its cluster ID is not known yet"))
        if not self._row.log:
            return GapReason.ENABLED
        if get_etcd_id(self._row.log) != etcd_id:
            return GapReason.RESTORED
        if not 0 <= missed < MARGIN // 2:
            return GapReason.RESET
        return self._gap or (GapReason.BACKLOG if missed > MAX_BACKLOG else None)

    def _skip_stored(self) -> bool:
        """Move to the end of the changes that the previous panel recorded, if any.

        Raise PanelError while they are awaited. The last change is read, so that the
        watch shows whether the cluster still has that history.
        """
        self._missed_since = self._missed_since or time.monotonic()
        if time.monotonic() - self._missed_since > COPIES_SECONDS:
            return False
        with database_slot():
            require_listings()
            if (run := find_later_run(self._row)) is None:
                return False
            last = run.select(run.last - 1, run.last)
            require_local(str(self._row.pk), last)
        tail = _read_tail(self._folder, last, run.last)
        with database_slot():
            self._renew(
                log=run.log, revision=run.last, tail=tail, confirmed_at=run.until
            )
        self._gap = self._missed_since = None
        return True

    def _mark_confirmed_time(self) -> None:
        """Store the end of a range. A file of that name may have TTLs, so it stays."""
        mark = self._mark_time(self._row.confirmed_at)
        with translate_os_errors(self._folder.path):
            is_missing = self._row.log and not exists(self._folder.path / mark.name)
        if is_missing:
            self._store(mark)

    def _begin_log(self, stream: ChangeStream, etcd_id: str, gap: GapReason) -> None:
        now, revision = self._now(), self._pending.revision
        with database_slot():  # the row forgets its log while recording is off
            own = ChangeSegment.objects.filter(cluster_uuid=str(self._row.pk))
            last = own.aggregate(name=Max("name"))["name"] or ""
        log = name_log(now, etcd_id, gap, max(self._row.log, last))
        state: dict[str, Any] = {"log": log, "users": stream.read_users() or 0}
        if gap not in EXPECTED_GAPS:
            state |= {"gap_at": timezone.now(), "gap_reason": gap}
        marker = Segment(log, revision + 1, now, revision, now, now)
        self._store(marker, confirmed_at=now, **state)
        self._gap = None
        with database_slot():
            start_base_snapshot(self._own.get())

    def _record(self, stream: ChangeStream, *, is_duplex: bool) -> None:
        was_stalled, seconds, users_due = False, _READ_SECONDS, time.monotonic()
        while not self._stop.is_set():
            before = self._pending.revision
            try:
                asked_at, revision = self._run_cycle(stream, seconds)
            except BackendError, _GapError:
                self._flush()
                raise
            behind = revision - self._pending.revision
            is_stalled = behind > 0 and self._pending.revision == before
            self._pending.is_timed &= behind <= 0
            self._flush(asked_at if behind <= 0 else 0)
            if behind > MAX_BACKLOG or (is_stalled and was_stalled):
                raise errors.unavailable_error(say("the watch has fallen behind"))
            if time.monotonic() >= users_due:
                users_due = time.monotonic() + USERS_SECONDS
                self._note_users(stream.read_users())
            self._pending.is_timed = behind <= 0
            was_stalled, seconds = is_stalled, SEGMENT_SECONDS
            self._is_duplex = is_duplex

    def _run_cycle(self, stream: ChangeStream, seconds: float) -> tuple[float, int]:
        """Collect changes, then return a time and etcd's revision after it."""
        pending, deadline = self._pending, time.monotonic() + seconds
        while time.monotonic() < deadline and pending.size < _MAX_SEGMENT_BYTES:
            if not self._take(stream, _READ_SECONDS):
                break
        asked_at, revision = self._now() - self._error, stream.read_revision()
        if revision < pending.revision:
            raise _GapError(GapReason.RESET)
        deadline = time.monotonic() + _SYNC_SECONDS
        while pending.revision < revision and time.monotonic() < deadline:
            if not self._take(stream, _SYNC_POLL_SECONDS):
                break
        return asked_at, revision

    def _take(self, stream: ChangeStream, pause: float) -> bool:
        """Wait, and take the messages that have arrived; return False to stop."""
        pending, is_stopped, error = self._pending, self._stop.wait(pause), stream.error
        # A frozen process has seen its messages late.
        pending.is_timed &= time.monotonic() - self._taken_at < _FROZEN_SECONDS
        for arrived, message, response in stream.take():
            if response.compact_revision:
                raise _GapError(GapReason.COMPACTED)
            at = math.ceil((arrived + self._offset) * 1000) / 1000
            pending.add(at, message, response.events, self._new_leases)
        if not error:
            # The leases stay queued. The next read of the revision reports the error.
            with suppress(BackendError):
                self._read_leases(stream)
        self._taken_at = time.monotonic()
        if error:
            is_too_large = error.code == errors.RESPONSE_TOO_LARGE
            raise _GapError(GapReason.BACKLOG) if is_too_large else error
        return not is_stopped

    def _read_leases(self, stream: ChangeStream) -> None:
        """Look up as many TTLs as time allows, and the others later."""
        leases = self._new_leases = self._new_leases - self._known_leases
        if len(self._known_leases) + len(leases) > _MAX_LEASES:
            self._known_leases, self._new_leases = {0}, set()
        deadline = time.monotonic() + _READ_SECONDS
        while leases and time.monotonic() < deadline:
            if found := stream.read_lease(lease := next(iter(leases))):
                self._ttls.append(found)
            leases.remove(lease)
            self._known_leases.add(lease)

    def _flush(self, confirmed_at: float = 0) -> None:
        """Store the pending changes.

        Without any, store an empty segment for new TTLs, and once in a period.
        """
        row, pending = self._row, self._pending
        offset, error, asleep = self._offset, self._error, self._asleep
        with database_slot():
            self._read_clock()
            if pending.records:
                _require_space(self._catalog)
        if abs(self._offset - offset) - error - self._error > CLOCK_STEP_SECONDS:
            # After a suspend or a clock step, the pending times may be wrong.
            self._mark_step(self._offset - offset - (self._asleep - asleep))
            raise errors.unavailable_error(say("the watch has fallen behind"))
        segment = None
        is_new_period = (
            confirmed_at // PERIOD_SECONDS > self._stored_at // PERIOD_SECONDS
            or 0 < confirmed_at < self._stored_at - PERIOD_SECONDS
        )
        if pending.records:
            since = timed_from = pending.records[0][1]
            if not pending.is_timed:
                since, timed_from = min(row.confirmed_at, since), pending.until
            first, last = row.revision + 1, pending.revision
            segment = Segment(row.log, first, since, last, timed_from, pending.until)
        elif is_new_period or (confirmed_at and self._ttls):
            segment = self._mark_time(confirmed_at)
        self._store(segment, confirmed_at=confirmed_at or row.confirmed_at)

    def _mark_step(self, seconds: float) -> None:
        """Mark the last time before a suspend or a step, and the size of a step."""
        self._pending = _Pending(self._row.revision, self._row.tail)
        self._mark_confirmed_time()
        mark = self._mark_time(self._row.confirmed_at)
        if abs(seconds) > CLOCK_STEP_SECONDS:
            at = round(mark.since + seconds, 3)
            self._store(replace(mark, timed_from=at, until=at), confirmed_at=at)

    def _mark_time(self, at: float) -> Segment:
        last = self._row.revision
        return Segment(self._row.log, last + 1, at, last, at, at)

    def _store(self, segment: Segment | None, **state: Any) -> None:
        pending = self._pending
        state |= {"revision": pending.revision, "tail": pending.tail}
        if segment is None:
            with database_slot():
                self._renew(**state)
        else:
            ttls = ((LEASE, segment.until, message) for message in self._ttls)
            with (
                self._folder.staging(
                    [pack_records([*pending.records, *ttls])]
                ) as staged,
                database_slot(),
                transaction.atomic(),
            ):
                self._renew(**state)
                size = self._folder.publish(staged, segment)
                fields = {"size": size, "activity": pending.activity.as_json()}
                fields["held_until"] = self._find_hold(segment)
                ChangeSegment.add(str(self._row.pk), segment, **fields)
            self._stored_at, self._ttls = segment.until, []
        for name, value in state.items():
            setattr(self._row, name, value)
        self._pending = _Pending(pending.revision, pending.tail, until=pending.until)

    def _find_hold(self, segment: Segment) -> float:
        """Return the segment's `held_until`, by the current upload interval."""
        seconds: int = self._own.values_list(
            "schedule__upload_seconds", flat=True
        ).get()
        is_held = seconds > DEFAULT_UPLOAD_SECONDS
        return segment.until + seconds + _MERGE_GRACE_SECONDS if is_held else 0

    def _note_users(self, users: int | None) -> None:
        """Ask for a base snapshot, also if the earlier users are unknown."""
        if users is None or users == self._row.users:
            return
        with database_slot():
            self._renew(users=users, base_number=ChangeRecorder.choose_base_number())
            self._row.users = users
            start_base_snapshot(self._own.get())

    def _renew(
        self, reason: Text = NOTHING, advice: Text = NOTHING, **state: Any
    ) -> None:
        """The row may have been recreated, or used by another owner meanwhile."""
        rows = self._own.filter(log=self._row.log, revision=self._row.revision)
        texts = {"reason": reason.as_json(), "advice": advice.as_json()}
        owner = self._row.owner
        if not ChangeRecorder.renew(rows, owner, LEASE_DURATION, **texts, **state):
            raise _LeaseLostError

    def _read_clock(self) -> None:
        """Err toward later times, so that a restore never has a later write."""
        connection.ensure_connection()
        before = time.monotonic()
        self._offset = database_now(self._own).timestamp() - before
        self._error = time.monotonic() - before
        self._asleep = read_uptime() - time.monotonic()

    def _now(self) -> float:
        return round(time.monotonic() + self._offset, 3)


def _read_tail(
    folder: ChangeLogFolder, segments: Sequence[Segment], revision: int
) -> int:
    """Return the checksum of a revision's changes, as `_Pending` computes it."""
    tail = 0
    for _, _, event in folder.read_events(segments):
        if event.kv.mod_revision == revision:
            tail = zlib.crc32(event.kv.SerializeToString(), tail)
    return tail


def _require_space(catalog: SnapshotCatalog) -> None:
    """Raise PanelError unless a segment may be written."""
    require_active_panel()
    with translate_os_errors(catalog.folder.root):
        is_full = catalog.folder.free() < DISK_NEEDED
    if is_full:
        raise BackendError(
            say("The panel's disk is nearly full."),
            code="disk_full",
            advice=say("Free up disk space, or delete unneeded snapshots."),
        )
    if measure_logs() > catalog.max_bytes:
        text = say("The change logs alone exceed the snapshot disk cap.")
        raise BackendError(text, code=FULL, advice=MESSAGES[FULL][2])
