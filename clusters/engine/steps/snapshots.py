"""The step that copies what a cluster holds."""

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from itertools import chain

from clusters.core.errors import Unavailable
from clusters.core.identity import as_hex
from clusters.core.observed import MemberReport
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.sizes import DISK_NEEDED, format_in_unit, get_unit_name
from clusters.core.snapshot_source import choose_snapshot_source
from clusters.core.snapshots import (
    Manifest,
    SnapshotReason,
    build_create_body,
    describe_snapshot,
)
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.engine.belonging import exclude_foreign_reports
from clusters.engine.job import Job
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.comparing import compare_hashes, fetch_hashes
from clusters.engine.steps.health import probe_with_retry
from clusters.engine.steps.logins import UNANSWERED, get_auth_error
from clusters.etcd.snapshots import KeyspaceHash, Snapshots
from clusters.models import Cluster, Operation
from clusters.models.operation import OperationKind, Via

# Steps of earlier releases stored this message, so it stays in the catalog.
_SKIPPED = say("no snapshot could be taken: {why}")
_FAILED = "failed"
_REASONS: dict[str, SnapshotReason] = {
    OperationKind.DELETE: SnapshotReason.BEFORE_DELETE,
    OperationKind.RESTORE: SnapshotReason.BEFORE_RESTORE,
    OperationKind.RECOVER: SnapshotReason.RECOVERY,
}
# The disk cap never blocks a restore, an undo or a recovery.
_UNCAPPED = (SnapshotReason.BEFORE_RESTORE, SnapshotReason.RECOVERY)


@dataclass(frozen=True, kw_only=True, slots=True)
class SnapshotState:
    """What this operation has finished before; otherwise how the members are."""

    taken: Manifest | None
    reports: Mapping[str, MemberReport] = field(default_factory=dict)
    source: MemberSpec | None = None
    free: int = 0
    capacity: int = 0


class TakeSnapshot(StepHandler):
    """The data of one member is in the panel's folder, checked and described."""

    def observe(self, job: Job) -> SnapshotState:
        shelf = job.backends.catalog
        if taken := shelf.find_by_operation(job.operation, job.spec.name):
            return SnapshotState(taken=taken)
        answers = probe_with_retry(job, lambda report: report.reachable)
        reports = exclude_foreign_reports(job.spec, answers)
        return SnapshotState(
            taken=None,
            reports=reports,
            source=choose_snapshot_source(job.spec, reports, _get_failed_sources(job)),
            free=shelf.folder.free(),
            capacity=shelf.available_bytes(job.spec.name, _reason(job)),
        )

    def evaluate(self, job: Job, seen: SnapshotState) -> Outcome | None:
        if seen.taken is not None:
            return Done(
                message=describe_snapshot(seen.taken), result={"key": seen.taken.key}
            )
        if seen.source is None:
            return Failed(
                code="no_member",
                why=say("No member of {name} answers.", name=job.spec.name),
                advice=say("Start a member first, then try again."),
            )
        said = seen.reports[seen.source.name]
        if refusal := get_auth_error(job.spec, said):
            if refusal.code == UNANSWERED:
                raise refusal
            return Failed(code=refusal.code, why=refusal.text, advice=refusal.advice)
        if seen.capacity < said.db_size and _reason(job) not in _UNCAPPED:
            return _cap_reached_failure(said.db_size, max(seen.capacity, 0))
        needed = said.db_size + DISK_NEEDED
        return _disk_full_failure(needed, seen.free) if seen.free < needed else None

    def apply(self, job: Job, seen: SnapshotState) -> None:
        if seen.source is None:
            return
        try:
            _stream_snapshot(job, seen, seen.source)
        except Unavailable:
            job.scratch[_FAILED] = " ".join(
                {*_get_failed_sources(job), seen.source.name}
            )
            raise


class TakeSafetySnapshot(TakeSnapshot):
    """The safety snapshot before a change, which does not begin if this step fails."""


def _reason(job: Job) -> SnapshotReason:
    kind, via = Operation.objects.values_list("kind", "via").get(pk=job.operation)
    if kind == OperationKind.SNAPSHOT:
        return SnapshotReason.SCHEDULED if via == Via.PANEL else SnapshotReason.MANUAL
    return _REASONS.get(kind, SnapshotReason.BEFORE_CHANGE)


def _get_failed_sources(job: Job) -> tuple[str, ...]:
    """Members that ended, or fell silent, while they were asked."""
    return tuple(job.scratch.get(_FAILED, "").split())


def _build_manifest(
    job: Job, seen: SnapshotState, source: MemberSpec, calls: Snapshots
) -> Manifest:
    """All that is known before the copy begins: it holds this revision or a later."""
    spec, said = job.spec, seen.reports[source.name]
    return Manifest(
        cluster=spec.name,
        cluster_uuid=job.backends.catalog.cluster_uuid(spec.name),
        cluster_id=as_hex(said.cluster_id),
        taken_at=datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        revision=said.revision,
        compact_revision=0,  # the members tell it with their hashes
        hash_kv=0,
        keys=calls.keys(said.revision),
        members={},
        has_quorum=said.serves,
        member=source.name,
        member_id=as_hex(said.member_id),
        raft_term=said.raft_term,
        etcd_version=said.version,
        authentication=said.wants_login,
        # `spec` is the target of the operation; the stored definition is what runs.
        create=build_create_body(Cluster.objects.get(name=spec.name).to_spec()),
        ports=[[member.client_port, member.peer_port] for member in spec.voters],
        reason=_reason(job),
        operation=job.operation,
    )


def _stream_snapshot(job: Job, seen: SnapshotState, source: MemberSpec) -> None:
    """Write down what the member sends, and what all members hold at that time."""
    calls = job.etcd.snapshots(source.name)
    described = _build_manifest(job, seen, source, calls)
    there = [m.name for m in job.spec.voters if seen.reports[m.name].reachable]
    total = seen.reports[source.name].db_size
    with (
        ThreadPoolExecutor(max_workers=1) as beside,
        closing(calls.copy(job.stop)) as pieces,
    ):
        # A member that reckons its hash does not begin with a copy before it has it.
        first = next(pieces, b"")
        told = beside.submit(
            fetch_hashes, job.spec, job.backends, there, described.revision
        )
        job.backends.catalog.save(
            described,
            _report_progress(job, chain([first], pieces), total),
            job.guard,
            lambda taken: _with_hashes(job, taken, told.result()),
        )


def _with_hashes(
    job: Job, taken: Manifest, told: Mapping[str, KeyspaceHash]
) -> Manifest:
    own = told.get(taken.member)
    if own is None:
        text = say("{name} stopped responding.", name=taken.member)
        raise Unavailable(text, code="member_down")
    return replace(
        taken,
        compact_revision=max(own.compact_revision, 0),
        hash_kv=own.hash_kv,
        members=compare_hashes(job.spec.voters, told, taken.member),
    )


def _report_progress(job: Job, pieces: Iterator[bytes], total: int) -> Iterator[bytes]:
    current = 0
    for piece in pieces:
        current += len(piece)
        yield piece
        job.progress(
            {"current": current, "total": max(total, current), "unit": "bytes"}
        )


def _cap_reached_failure(needed: int, room: int) -> Failed:
    return Failed(
        code="snapshots_full",
        why=say(
            "This snapshot needs {needed} {needed_unit}, but snapshots that must be "
            "kept leave only {room} {room_unit} under the disk cap.",
            needed=format_in_unit(needed, needed),
            needed_unit=get_unit_name(needed),
            room=format_in_unit(room, room),
            room_unit=get_unit_name(room),
        ),
        advice=say("Delete snapshots, or raise ETCDPANEL_SNAPSHOTS_GB."),
    )


def _disk_full_failure(needed: int, free: int) -> Failed:
    return Failed(
        code="disk_full",
        why=say(
            "A snapshot needs {needed} {needed_unit} on the panel's disk, and only "
            "{free} {free_unit} are free.",
            needed=format_in_unit(needed, needed),
            needed_unit=get_unit_name(needed),
            free=format_in_unit(free, free),
            free_unit=get_unit_name(free),
        ),
        advice=say("Free up disk space, or delete unneeded snapshots."),
    )
