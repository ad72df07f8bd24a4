"""Record one cluster's changes in segments, for as long as this process leases it."""

import math
import threading
import time
import zlib
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, field
from typing import Any

from django.db import connection, transaction
from django.db.models import F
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
    MAX_BACKLOG,
    PERIOD_SECONDS,
    GapReason,
    Segment,
    get_etcd_id,
    name_log,
)
from clusters.core.backups.storage_warnings import FULL, MESSAGES
from clusters.core.errors import BackendError, PanelError
from clusters.core.keyspace import errors
from clusters.core.quantities import DISK_NEEDED
from clusters.core.text import NOTHING, Text, say
from clusters.disk import translate_os_errors
from clusters.engine.backups.scheduler import start_base_snapshot
from clusters.engine.change_log.leases import LEASE_DURATION
from clusters.engine.health.threads import database_slot
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.engine.snapshot_catalog.change_logs import measure_logs
from clusters.etcd.compat import etcdrpc
from clusters.etcd.keyspace.change_stream import ChangeStream
from clusters.etcd.keyspace.session import KeySession
from clusters.models import ChangeRecorder, ChangeSegment
from clusters.models.clock import database_now
from clusters.models.folder_identity import require_folder
from clusters.models.panel_state import require_active_panel

SEGMENT_SECONDS = 4.0
USERS_SECONDS = 30.0
_RETRY_SECONDS = 2.0
# Often enough to find the TTL of a lease of 2 s.
_READ_SECONDS = 0.5
# The time that the watch has to reach the revision of a read.
_SYNC_SECONDS, _SYNC_POLL_SECONDS = 2.0, 0.02
_MAX_SEGMENT_BYTES = 32 << 20
_MAX_KNOWN_LEASES = 100_000
# A user caused these gaps, so they raise no alert.
_EXPECTED_GAPS = (GapReason.ENABLED, GapReason.RESTORED)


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


class Recording:
    """Each cycle collects changes, asks etcd for its revision, and stores a segment.

    The times of arrival count as exact if the watch was up to date before and after.
    """

    def __init__(
        self,
        row: ChangeRecorder,
        catalog: SnapshotCatalog,
        stop: threading.Event,
        on_stored: Callable[[], None] = lambda: None,
    ) -> None:
        self._row, self._catalog = row, catalog
        self._stop, self._on_stored = stop, on_stored
        self._own = ChangeRecorder.objects.filter(pk=row.pk, owner=row.owner)
        self._folder = ChangeLogFolder(catalog.folder.root, str(row.pk))
        self._pending = _Pending(row.revision, row.tail)
        self._known_leases = {0}
        self._gap: GapReason | None = None
        # Added to the monotonic clock, it gives the database's time, plus an error.
        self._offset = self._error = 0.0
        self._stored_at = 0.0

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
                self._renew(error.text, error.advice)

    def _connect_and_record(self) -> None:
        with database_slot():
            self._row = self._own.select_related("schedule__cluster").get()
            self._read_clock()
            _require_space(self._catalog)
            cluster = self._row.schedule.cluster
            connect = prepare_session(cluster)
        with connect(b"") as session:
            gap = self._find_gap(session, cluster.etcd_id)
            self._pending = _Pending(self._row.revision, self._row.tail)
            if gap:
                self._pending = _Pending(session.revision, 0)
            # From the last known revision, which shows whether the history is the same.
            # At the next one, 3.4.23 would omit deletes that were compacted.
            with closing(ChangeStream(session, self._pending.revision)) as stream:
                if gap:
                    self._begin_log(stream, cluster.etcd_id, gap)
                self._record(stream, session)

    def _find_gap(self, session: KeySession, etcd_id: str) -> GapReason | None:
        if not etcd_id:
            raise errors.unavailable_error(say("its cluster ID is not known yet"))
        if not self._row.log:
            return GapReason.ENABLED
        if get_etcd_id(self._row.log) != etcd_id:
            return GapReason.RESTORED
        if session.revision < self._row.revision:
            return GapReason.RESET
        is_far = session.revision - self._row.revision > MAX_BACKLOG
        return self._gap or (GapReason.BACKLOG if is_far else None)

    def _begin_log(self, stream: ChangeStream, etcd_id: str, gap: GapReason) -> None:
        now, revision = self._now(), self._pending.revision
        # Later than the previous log, even if the clock was set back.
        previous = int(self._row.log[:13] or 0) / 1000
        log = name_log(max(now, previous + 1), etcd_id, gap)
        since = min(self._row.confirmed_at or now, now)
        state: dict[str, Any] = {"log": log, "users": stream.read_users() or 0}
        if gap not in _EXPECTED_GAPS:
            state |= {"gap_at": timezone.now(), "gap_reason": gap}
        marker = Segment(log, revision + 1, since, revision, now, now)
        self._store(marker, confirmed_at=now, **state)
        self._gap = None
        with database_slot():
            start_base_snapshot(self._own.get())

    def _record(self, stream: ChangeStream, session: KeySession) -> None:
        was_synced, was_stalled, seconds = False, False, _READ_SECONDS
        users_due = time.monotonic()
        while not self._stop.is_set():
            began, before = self._now(), self._pending.revision
            try:
                self._collect(stream, session, seconds, _READ_SECONDS)
                asked_at, revision = self._now() - self._error, stream.read_revision()
                self._collect(
                    stream, session, _SYNC_SECONDS, _SYNC_POLL_SECONDS, revision
                )
            except (BackendError, _GapError):
                self._flush(began, is_timed=was_synced)
                raise
            is_synced = self._pending.revision >= revision
            is_stalled = not is_synced and self._pending.revision == before
            is_far = revision - self._pending.revision > MAX_BACKLOG
            self._flush(began, asked_at * is_synced, is_timed=was_synced and is_synced)
            if is_far or (is_stalled and was_stalled):
                raise errors.unavailable_error(say("the watch has fallen behind"))
            if time.monotonic() >= users_due:
                users_due = time.monotonic() + USERS_SECONDS
                self._note_users(stream.read_users())
            was_synced, was_stalled, seconds = is_synced, is_stalled, SEGMENT_SECONDS

    def _collect(
        self,
        stream: ChangeStream,
        session: KeySession,
        seconds: float,
        interval: float,
        revision: float = math.inf,
    ) -> None:
        """Take messages for this long, or until the revision or the size limit."""
        deadline = time.monotonic() + seconds
        while self._pending.revision < revision:
            is_stopped, error = self._stop.wait(min(interval, seconds)), stream.error
            self._take(stream, session)
            if error and error.code == errors.RESPONSE_TOO_LARGE:
                raise _GapError(GapReason.BACKLOG)
            if error:
                raise error
            is_full = self._pending.size > _MAX_SEGMENT_BYTES and revision == math.inf
            if is_stopped or is_full or time.monotonic() >= deadline:
                return

    def _take(self, stream: ChangeStream, session: KeySession) -> None:
        pending, leases = self._pending, set[int]()
        for arrived, message in stream.take():
            response = etcdrpc.WatchResponse.FromString(message)
            if response.compact_revision:
                raise _GapError(GapReason.COMPACTED)
            if response.canceled:
                raise session.translate(response.cancel_reason)
            revision, tail, counts = _follow(response.events, pending, leases)
            if revision > pending.revision:
                at = max(
                    math.ceil((arrived + self._offset) * 1000) / 1000, pending.until
                )
                pending.records.append((CHANGES, at, message))
                pending.activity.add(at, *counts)
                pending.size += len(message)
                pending.until = at
            pending.revision, pending.tail = revision, tail
        self._read_leases(stream, leases - self._known_leases)

    def _read_leases(self, stream: ChangeStream, leases: set[int]) -> None:
        """Look up as many TTLs as time allows; the others get the default."""
        if len(self._known_leases) > _MAX_KNOWN_LEASES:
            self._known_leases = {0}
        deadline = time.monotonic() + _READ_SECONDS
        with suppress(BackendError):  # the next read of the revision reports it
            while leases and time.monotonic() < deadline:
                if found := stream.read_lease(lease := leases.pop()):
                    self._pending.records.append((LEASE, self._pending.until, found))
                self._known_leases.add(lease)

    def _flush(self, began: float, confirmed_at: float = 0, *, is_timed: bool) -> None:
        """Store the pending changes, or else an empty segment once in a period."""
        row, pending = self._row, self._pending
        with database_slot():
            self._read_clock()
            if pending.records:
                _require_space(self._catalog)
        # A frozen process sees its messages late.
        is_timed &= self._now() - began < SEGMENT_SECONDS + 2 * _SYNC_SECONDS
        first, segment = row.revision + 1, None
        if pending.records:
            start = pending.records[0][1]
            since = start if is_timed else min(row.confirmed_at, start)
            timed_from = start if is_timed else pending.until
            segment = Segment(
                row.log, first, since, pending.revision, timed_from, pending.until
            )
        elif confirmed_at // PERIOD_SECONDS > self._stored_at // PERIOD_SECONDS:
            at = confirmed_at
            segment = Segment(row.log, first, at, row.revision, at, at)
        self._store(segment, confirmed_at=confirmed_at or row.confirmed_at)

    def _store(self, segment: Segment | None, **state: Any) -> None:
        pending = self._pending
        state |= {"revision": pending.revision, "tail": pending.tail}
        if segment is None:
            with database_slot():
                self._renew(**state)
        else:
            with (
                self._folder.staging([pack_records(pending.records)]) as staged,
                database_slot(),
                transaction.atomic(),
            ):
                self._renew(**state)
                size = self._folder.publish(staged, segment)
                fields = {"size": size, "activity": pending.activity.as_json()}
                ChangeSegment.add(str(self._row.pk), segment, **fields)
            self._stored_at = segment.until
            self._on_stored()
        vars(self._row).update(state)
        self._pending = _Pending(pending.revision, pending.tail, until=pending.until)

    def _note_users(self, users: int | None) -> None:
        if users is None or users == self._row.users:
            return
        with database_slot():
            is_change = int(bool(self._row.users))
            self._renew(users=users, base_number=F("base_number") + is_change)
            self._row.users = users
            start_base_snapshot(self._own.get())

    def _renew(
        self, reason: Text = NOTHING, advice: Text = NOTHING, **state: Any
    ) -> None:
        texts = {"reason": reason.as_json(), "advice": advice.as_json()}
        if not ChangeRecorder.hold(self._own, LEASE_DURATION, **texts, **state):
            raise _LeaseLostError

    def _read_clock(self) -> None:
        """Err toward later times, so that a restore never has a later write."""
        connection.ensure_connection()
        before = time.monotonic()
        self._offset = database_now(self._own).timestamp() - before
        self._error = time.monotonic() - before

    def _now(self) -> float:
        return round(time.monotonic() + self._offset, 3)


def _require_space(catalog: SnapshotCatalog) -> None:
    """Raise PanelError unless a segment may be written."""
    require_active_panel()
    require_folder(catalog.folder.root)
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


def _follow(
    events: Any, pending: _Pending, leases: set[int]
) -> tuple[int, int, list[int]]:
    """Return the last revision, its checksum, and the numbers of new puts and deletes.

    Raises _GapError unless the events continue the log. Their leases are added.
    """
    known = revision = pending.revision
    tail, counts = 0, [0, 0]
    for event in events:
        kv = event.kv
        if (current := kv.mod_revision) != revision:
            if revision == known and tail and pending.tail not in {0, tail}:
                raise _GapError(GapReason.RESET)
            if current != revision + 1:
                raise _GapError(GapReason.COMPACTED)
            revision, tail = current, 0
        tail = zlib.crc32(kv.SerializeToString(), tail)
        if revision > known:
            counts[event.type] += 1
            leases.add(kv.lease)
    if revision == known and tail and pending.tail not in {0, tail}:
        raise _GapError(GapReason.RESET)
    return revision, tail or pending.tail, counts
