"""The steps that write a point-in-time snapshot."""

import hashlib
import tempfile
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from functools import partial
from typing import IO

from clusters.backups.bbolt import DamagedDatabaseError, map_file
from clusters.backups.rewind import CompactedError, Rewound, rewind_database
from clusters.backups.snapshot_keys import translate_read_errors
from clusters.core.backups.manifest import (
    Manifest,
    SnapshotReason,
    describe_snapshot,
)
from clusters.core.backups.rewind import describe_compacted
from clusters.core.errors import BackendError
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.plan import StepKind
from clusters.core.quantities import DISK_NEEDED
from clusters.core.text import say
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
from clusters.models import Operation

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
    """The finished snapshot, its source, and the operation's request."""

    written: Manifest | None
    source: Manifest | None
    cluster_id: str
    revision: int
    data_time: float
    uncertain_seconds: int


class RewindSnapshot(StepHandler):
    """Write the snapshot of an earlier revision from the history in a later one."""

    def observe(self, job: Job) -> RewindState:
        catalog = job.backends.catalog
        request = Operation.objects.values_list("request", flat=True).get(
            pk=job.operation
        )
        names = ("cluster_id", "revision", "data_time", "uncertain_seconds")
        return RewindState(
            written=catalog.find_by_operation(_writer(job), job.spec.name),
            source=catalog.folder.manifest(_with_source(job).spec.snapshot),
            **{name: request[name] for name in names},
        )

    def evaluate(self, job: Job, observed: RewindState) -> Outcome | None:
        written, source = observed.written, observed.source
        if written:
            return Done(message=describe_snapshot(written), result={"key": written.key})
        if source is None:
            return await_download(_with_source(job))
        if (
            source.cluster_id != observed.cluster_id
            or source.revision < observed.revision
        ):
            return Failed(
                code="data_replaced",
                why=say("The cluster's data was replaced after the request."),
                advice=say("Request the point-in-time snapshot again."),
                touched=False,
            )
        return _check_space(job, source)

    def apply(self, job: Job, observed: RewindState) -> None:
        if (source := observed.source) is None:
            return
        catalog = job.backends.catalog
        with (
            translate_os_errors(catalog.folder.root),
            tempfile.TemporaryFile(dir=catalog.folder.root) as scratch,
        ):
            rewound = _rewind(job, source, observed.revision, scratch)
            manifest = _build_manifest(job, observed, source, rewound)
            catalog.save(manifest, stream_as_snapshot(job, scratch), job.guard)


def _check_space(job: Job, source: Manifest) -> Failed | None:
    # The file is written twice: its checksum needs the first pages, written last.
    needed, free = 2 * source.size + DISK_NEEDED, job.backends.catalog.folder.free()
    if free < needed:
        return disk_full_failure(needed, free)
    capacity = job.backends.catalog.available_bytes(job.spec.name, _REASON)
    if capacity < source.size:
        return cap_reached_failure(source.size, max(capacity, 0))
    return None


def _writer(job: Job) -> str:
    """Distinguish the written snapshot from the source that the operation took."""
    return f"{job.operation}/{_REASON}"


def _with_source(job: Job) -> Job:
    key = job.spec.snapshot or get_step_result(job, StepKind.SAVE_HISTORY)["key"]
    return replace(job, spec=replace(job.spec, snapshot=key))


def _rewind(job: Job, source: Manifest, revision: int, target: IO[bytes]) -> Rewound:
    path = job.backends.catalog.folder.data(source.key)
    with translate_read_errors(), path.open("rb") as file:
        # Damaged values would otherwise get a valid checksum.
        if hashlib.file_digest(file, "sha256").hexdigest() != source.sha256:
            raise DamagedDatabaseError
        try:
            with map_file(file) as data, translate_os_errors(path.parent):
                pace = partial(_check_stop, job)
                return rewind_database(data, target, revision, pace)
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
    taken_at = datetime.fromtimestamp(observed.data_time, UTC)
    return replace(
        source,
        taken_at=min(taken_at.strftime("%Y-%m-%dT%H:%M:%SZ"), source.taken_at),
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
            "added_leases": rewound.added_leases,
        },
        pinned=False,
        proof={},
        sequence=0,
        keys_dropped_at=0,
    )
