"""The steps that write a point-in-time snapshot."""

import tempfile
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from typing import IO

from clusters.backups.change_log import ChangeLogFolder, DamagedSegmentError
from clusters.backups.lease_ttls import find_ttls
from clusters.backups.rewind import CompactedError, Rewound, rewind_database
from clusters.backups.snapshot_files import open_intact
from clusters.core.backups.change_log import (
    GAP_CAUSES,
    LOG_DAMAGED,
    GapReason,
    Segment,
)
from clusters.core.backups.manifest import (
    RECORDED_SNAPSHOT,
    Manifest,
    SnapshotReason,
    describe_snapshot,
)
from clusters.core.backups.rewind import (
    UnknownLeases,
    describe_compacted,
    describe_leases,
)
from clusters.core.errors import BackendError, ConflictError, Unavailable
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.plan import StepKind
from clusters.core.quantities import DISK_NEEDED
from clusters.core.text import Text, say
from clusters.disk import translate_os_errors
from clusters.drivers.restore_support import restore_stopped_error
from clusters.engine.backups.offline_snapshots import stream_as_snapshot
from clusters.engine.job import Job
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.restore import await_download
from clusters.engine.steps.restore_state import get_step_result, with_old_members
from clusters.engine.steps.snapshots import (
    SnapshotState,
    TakeSnapshot,
    cap_reached_failure,
    disk_full_failure,
)
from clusters.models import ChangeSegment, Operation
from clusters.models.change_log import (
    TtlSources,
    discard_damaged,
    find_segments,
    find_ttl_sources,
    require_local,
)
from clusters.models.snapshot_capacity import get_available_bytes

_REASON = SnapshotReason.POINT_IN_TIME


class SaveHistory(TakeSnapshot):
    """Take the snapshot to rewind, which also serves later requests.

    The plan of an external cluster has the definition of the test restore instead.
    """

    def observe(self, job: Job) -> SnapshotState:
        return super().observe(with_old_members(job))

    def evaluate(self, job: Job, observed: SnapshotState) -> Outcome | None:
        return super().evaluate(with_old_members(job), observed)

    def apply(self, job: Job, observed: SnapshotState) -> None:
        super().apply(with_old_members(job), observed)


@dataclass(frozen=True, kw_only=True, slots=True)
class RewindState:
    """The finished snapshot, its source, and the operation's request.

    `segments` lead from the source to the revision; None if the log lacks some.
    """

    written: Manifest | None
    source_key: str
    source: Manifest | None
    segments: Sequence[Segment] | None
    cluster_id: str
    revision: int
    data_time: float
    uncertain_seconds: int


class RewindSnapshot(StepHandler):
    """Write the snapshot of a revision from a later one, or with the change log."""

    def observe(self, job: Job) -> RewindState:
        catalog = job.backends.catalog
        request = Operation.objects.values_list("request", flat=True).get(
            pk=job.operation
        )
        key = request["snapshot"] or get_step_result(job, StepKind.SAVE_HISTORY)["key"]
        point, source = request.get("point", request), catalog.folder.manifest(key)
        names = ("cluster_id", "revision", "data_time", "uncertain_seconds")
        return RewindState(
            written=catalog.find_by_writer(_writer(job), key.partition("/")[0]),
            source_key=key,
            source=source,
            segments=find_segments(source, point["revision"]) if source else None,
            **{name: point[name] for name in names},
        )

    def evaluate(self, job: Job, observed: RewindState) -> Outcome | None:
        written, source = observed.written, observed.source
        if written:
            result = {"key": written.key, "keys": written.keys}
            return Done(message=_describe_written(written), result=result)
        if source is None:
            spec = replace(job.spec, snapshot=observed.source_key)
            return await_download(replace(job, spec=spec))
        is_replaced = not job.spec.snapshot and source.revision < observed.revision
        if source.cluster_id != observed.cluster_id or is_replaced:
            return Failed(
                code="data_replaced",
                why=say("The cluster's data was replaced after the request."),
                advice=say("Request the point-in-time snapshot again."),
                touched=False,
            )
        if observed.segments is None:
            return Failed(
                code=LOG_DAMAGED,
                why=GAP_CAUSES[GapReason.DAMAGED],
                advice=say("Request it again, to see the nearest choices."),
                touched=False,
            )
        needed = (*observed.segments, *_find_ttl_sources(source, observed).segments)
        waiting = _await_segments(source, needed)
        return waiting or _check_space(job, source, observed.segments)

    def apply(self, job: Job, observed: RewindState) -> None:
        if (source := observed.source) is None:
            return
        catalog = job.backends.catalog
        with (
            translate_os_errors(catalog.folder.root),
            tempfile.TemporaryFile(dir=catalog.folder.root) as scratch,
        ):
            rewound = _rewind(job, source, observed, scratch)
            manifest = _build_manifest(job, observed, source, rewound)
            catalog.save(manifest, stream_as_snapshot(job, scratch), job.guard)


def _describe_written(written: Manifest) -> Text:
    names = ("default_ttl_leases", "default_ttl_keys")
    unknown = UnknownLeases(*(written.rewind.get(name, 0) for name in names))
    text = describe_snapshot(written)
    if not unknown.leases:
        return text
    return say("{snapshot}. {leases}", snapshot=text, leases=describe_leases(unknown))


def _find_ttl_sources(source: Manifest, observed: RewindState) -> TtlSources:
    return find_ttl_sources(source, observed.revision, observed.data_time)


def _await_segments(source: Manifest, segments: Sequence[Segment]) -> NotYet | None:
    try:
        require_local(source.cluster_uuid, segments)
    except ConflictError as error:
        return NotYet(why=error.text, retry_in=1)
    return None


def _check_space(
    job: Job, source: Manifest, segments: Sequence[Segment]
) -> Outcome | None:
    rows = ChangeSegment.of(source.cluster_uuid, segments)
    size = source.size + sum(rows.values_list("size", flat=True))
    catalog = job.backends.catalog
    # The file is written twice: its checksum needs the first pages, written last.
    needed, free = 2 * size + DISK_NEEDED, catalog.folder.free()
    if free < needed:
        return disk_full_failure(needed, free)
    capacity = get_available_bytes(source.cluster_uuid, catalog.max_bytes, _REASON)
    # The disk cap never blocks a recovery.
    if capacity < source.size and job.spec.snapshot != RECORDED_SNAPSHOT:
        return cap_reached_failure(source.size, max(capacity, 0))
    return None


def _writer(job: Job) -> str:
    """Distinguish the written snapshot from the source that the operation took."""
    return f"{job.operation}/{_REASON}"


def _rewind(
    job: Job, source: Manifest, observed: RewindState, target: IO[bytes]
) -> Rewound:
    snapshots, revision = job.backends.catalog.folder, observed.revision
    log = ChangeLogFolder(snapshots.root, source.cluster_uuid)
    changes = partial(log.read_events, observed.segments or ())
    pace, files = partial(_check_stop, job), _find_ttl_sources(source, observed).files
    ttls = partial(find_ttls, snapshots, source.cluster_uuid, files, pace)
    try:
        with open_intact(snapshots, source) as data:
            return rewind_database(data, target, revision, pace, changes, ttls)
    except DamagedSegmentError as error:
        discard_damaged(source.cluster_uuid, error.segment)
        raise Unavailable(error.text, code=error.code) from error
    except CompactedError as error:
        raise BackendError(
            describe_compacted(revision, error.revision),
            code=REVISION_COMPACTED,
            advice=say("Request that revision, or restore an earlier snapshot."),
        ) from error


def _check_stop(job: Job) -> None:
    if job.stop():
        raise restore_stopped_error()


def _build_manifest(
    job: Job, observed: RewindState, source: Manifest, rewound: Rewound
) -> Manifest:
    taken_at = f"{datetime.fromtimestamp(observed.data_time, UTC):%Y-%m-%dT%H:%M:%SZ}"
    return replace(
        source,
        taken_at=taken_at if source.change_log else min(taken_at, source.taken_at),
        revision=observed.revision,
        compact_revision=rewound.compact_revision,
        hash_kv=rewound.hash_kv,
        keys=rewound.keys,
        operation=_writer(job),
        reason=_REASON,
        rewind={
            "source_time": int(datetime.fromisoformat(source.taken_at).timestamp()),
            "source_revision": source.revision,
            "uncertain_seconds": observed.uncertain_seconds,
            "default_ttl_leases": rewound.unknown.leases,
            "default_ttl_keys": rewound.unknown.keys,
        },
        change_log="",
        compaction_mark=0,
        pinned=False,
        proof={},
        sequence=0,
        keys_dropped_at=0,
    )
