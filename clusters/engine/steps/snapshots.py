"""The step that takes a snapshot from a running member."""

from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from itertools import chain
from pathlib import Path

from clusters.core.backups.change_log import GapReason, get_etcd_id, get_reason
from clusters.core.backups.manifest import (
    BranchPosition,
    DataComparison,
    Manifest,
    SnapshotReason,
    build_create_body,
    describe_snapshot,
)
from clusters.core.backups.source import choose_snapshot_source
from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.ids import as_hex
from clusters.core.health.revision_times import Sighting
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.observed import MemberReport
from clusters.core.operations.advice import repair_first
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.plan import StepKind
from clusters.core.quantities import DISK_NEEDED, format_in_unit, get_unit_name
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.engine import wiring
from clusters.engine.auth.errors import UNANSWERED, get_auth_error
from clusters.engine.backups.final_expiry import find_expiry
from clusters.engine.backups.member_hashes import (
    compare_hashes,
    fetch_hashes,
    find_other_revisions,
    has_majority,
)
from clusters.engine.backups.offline_snapshots import save_most_advanced
from clusters.engine.health.cluster_id import exclude_foreign_reports
from clusters.engine.job import Job
from clusters.engine.steps import external_snapshots as external
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.health import probe_with_retry
from clusters.etcd.snapshots import KeyspaceHash, Snapshots
from clusters.etcd_files.contents import read_last_revision, read_marked_removed
from clusters.models import (
    ChangeRecorder,
    Cluster,
    Observation,
    Operation,
    RevisionTime,
    Snapshot,
)
from clusters.models.operation import AFTER_WRITES, OperationKind, Via

_FAILED = "failed"
_REASONS: dict[str, SnapshotReason] = {
    OperationKind.DELETE: SnapshotReason.BEFORE_DELETE,
    OperationKind.DISCONNECT: SnapshotReason.BEFORE_DELETE,
    OperationKind.RESTORE: SnapshotReason.BEFORE_RESTORE,
    OperationKind.RECOVER: SnapshotReason.RECOVERY,
    # A drill takes an automatic snapshot that would otherwise wait for it.
    OperationKind.VERIFY: SnapshotReason.SCHEDULED,
}
_STEP_REASONS = {
    StepKind.SAVE_HISTORY: SnapshotReason.BEFORE_POINT_IN_TIME,
    StepKind.COPY_SOURCE: SnapshotReason.BEFORE_CHANGE,
    StepKind.CLONE_SOURCE: SnapshotReason.CLONE,
}
# The disk cap never blocks a restore, an undo or a recovery.
_UNCAPPED = (SnapshotReason.BEFORE_RESTORE, SnapshotReason.RECOVERY)


@dataclass(frozen=True, kw_only=True, slots=True)
class SnapshotState:
    """The operation's finished snapshot, or else member reports and free space."""

    taken: Manifest | None
    reports: Mapping[str, MemberReport] = field(default_factory=dict)
    source: MemberSpec | None = None
    free: int = 0
    capacity: int = 0
    recorder: ChangeRecorder | None = None
    seen: Sighting | None = None
    has_new_raft_log: bool = False  # since `seen`


class TakeSnapshot(StepHandler):
    """Save one member's data to the snapshot folder, checked and with a manifest."""

    def __init__(self, *, reads_volumes: bool = True) -> None:
        """With `reads_volumes`, it takes a stopped cluster's data from its volumes."""
        self._reads_volumes = reads_volumes

    def observe(self, job: Job) -> SnapshotState:
        catalog = job.backends.catalog
        if manifest := catalog.find_by_operation(job.operation, job.spec.name):
            return SnapshotState(taken=manifest)
        # Before the probe, so that no member of the same history is behind them.
        reached = _read_watermark(job.spec.name)
        seen = RevisionTime.find_latest(job.spec.name)
        recorders = ChangeRecorder.objects.filter(schedule__cluster__name=job.spec.name)
        recorder = recorders.exclude(log="").first()
        reports, has_new_raft_log = _probe(job), False
        revision = max((r.revision for r in reports.values() if r.serves), default=0)
        if not reached.went_back and reached.find_low_index(reports.values(), revision):
            reports = _probe(job)
            has_new_raft_log = bool(reached.find_low_index(reports.values(), revision))
        source = choose_snapshot_source(job.spec, reports, _get_failed_sources(job))
        size = reports[source.name].db_size if source else 0
        is_backup = _reason(job) == SnapshotReason.SCHEDULED
        make_room = catalog.make_room_for_backup if is_backup else catalog.make_room
        return SnapshotState(
            taken=None,
            reports=reports,
            source=source,
            free=make_room(size + DISK_NEEDED),
            capacity=catalog.available_bytes(job.spec.name, _reason(job)),
            recorder=recorder,
            seen=seen,
            has_new_raft_log=has_new_raft_log,
        )

    def evaluate(self, job: Job, observed: SnapshotState) -> Outcome | None:
        if observed.taken is not None:
            return Done(
                message=describe_snapshot(observed.taken),
                result={"key": observed.taken.key},
            )
        if observed.source is None:
            return self._evaluate_without_source(job, observed)
        report = observed.reports[observed.source.name]
        get_error = get_auth_error if job.spec.is_managed else external.get_access_error
        if error := get_error(job.spec, report):
            if error.code == UNANSWERED:
                raise error
            return Failed(code=error.code, why=error.text, advice=error.advice)
        if observed.capacity < report.db_size and _is_capped(job, _reason(job)):
            return cap_reached_failure(report.db_size, max(observed.capacity, 0))
        needed = _count_copies(job) * report.db_size + DISK_NEEDED
        return (
            disk_full_failure(needed, observed.free) if observed.free < needed else None
        )

    def apply(self, job: Job, observed: SnapshotState) -> None:
        if observed.source is None:
            if self._is_offline(job):
                save_stopped_cluster(job, _reason(job))
            return
        try:
            with external.explaining_refusals(job.spec):
                _stream_snapshot(job, observed, observed.source)
        except Unavailable:
            job.scratch[_FAILED] = "\n".join(
                {*_get_failed_sources(job), observed.source.name}
            )
            raise

    def _evaluate_without_source(
        self, job: Job, observed: SnapshotState
    ) -> Failed | None:
        if not job.spec.is_managed:
            raise external.explain_no_source(job.spec, observed.reports)
        if self._is_offline(job):
            return find_room_failure(job, _reason(job))
        return Failed(
            code="no_member",
            why=say("No member of {name} answers.", name=job.spec.name),
            advice=repair_first(job.spec),
        )

    def _is_offline(self, job: Job) -> bool:
        return self._reads_volumes and job.spec.is_stopped


def save_stopped_cluster(
    job: Job, reason: SnapshotReason, earlier: Manifest | None = None
) -> Manifest:
    """Take a snapshot from the volumes, and record it if it has all the data."""
    drivers = job.backends.drivers
    members = [m for m in job.spec.voters if drivers[m.host].facts().usable]
    saved = save_most_advanced(job, members, reason, earlier)
    if saved.has_quorum and reason != SnapshotReason.ANALYSIS:
        job.guard()
        Cluster.objects.filter(name=job.spec.name).update(final_snapshot=saved.key)
    return saved


def find_room_failure(job: Job, reason: SnapshotReason) -> Failed | None:
    """Check the room for a stopped cluster's data, by its newest snapshot's size."""
    catalog = job.backends.catalog
    own = Snapshot.taken.filter(cluster_uuid=catalog.cluster_uuid(job.spec.name))
    size = newest.manifest["size"] if (newest := own.first()) else 0
    capacity = catalog.available_bytes(job.spec.name, reason)
    if capacity < max(size, 1) and _is_capped(job, reason):
        return cap_reached_failure(size, max(capacity, 0))
    needed = 2 * size + DISK_NEEDED  # the database is extracted first
    free = catalog.make_room(needed)
    return disk_full_failure(needed, free) if free < needed else None


def _is_capped(job: Job, reason: SnapshotReason) -> bool:
    """The cap ignores expiring final snapshots, and stops no delete that has begun."""
    if reason != SnapshotReason.BEFORE_DELETE:
        return reason not in _UNCAPPED
    return job.step.kind != StepKind.SAVE_AFTER_STOP and not find_expiry(job)


def _count_copies(job: Job) -> int:
    """Return how many times the database must fit on the disk."""
    reason = _reason(job)
    if reason == SnapshotReason.BEFORE_DELETE and job.spec.is_managed:
        return 3  # its second snapshot is extracted first
    return 2 if reason == SnapshotReason.ANALYSIS else 1  # room for the next backup


def as_source(job: Job, source: Cluster) -> Job:
    """Return the job as one on another cluster, whose members may have equal names."""
    spec = source.to_spec()
    backends = wiring.build_backends(spec)
    return replace(with_step_tag(job), spec=spec, backends=backends, reports={})


def with_step_tag(job: Job) -> Job:
    """Add the step to the operation ID, since one operation saves several snapshots."""
    return replace(job, operation=f"{job.operation}/{job.step.kind}")


def _read_watermark(name: str) -> RevisionWatermark:
    last = Observation.objects.filter(cluster__name=name).first()
    return RevisionWatermark.from_facts(last.cluster_facts if last else {})


def _probe(job: Job) -> Mapping[str, MemberReport]:
    reports = probe_with_retry(job, lambda report: report.reachable)
    if job.spec.is_managed:  # an external connection admits only the accepted ID
        return exclude_foreign_reports(job.spec, reports)
    return reports


def _reason(job: Job) -> SnapshotReason:
    if job.step.kind in _STEP_REASONS:
        return _STEP_REASONS[job.step.kind]
    rows = Operation.objects.values_list("kind", "via", "request")
    kind, via, request = rows.get(pk=job.operation)
    for reason in (SnapshotReason.AFTER_RESTORE, SnapshotReason.ANALYSIS):
        if request.get(reason):
            return reason
    if kind == OperationKind.SNAPSHOT or "hand_over" in request:  # nothing is deleted
        return SnapshotReason.SCHEDULED if via == Via.PANEL else SnapshotReason.MANUAL
    return _REASONS.get(kind, SnapshotReason.BEFORE_CHANGE)


def _follows_writes(job: Job) -> bool:
    return Operation.objects.filter(
        pk=job.operation, request__has_key=AFTER_WRITES
    ).exists()


def _get_failed_sources(job: Job) -> tuple[str, ...]:
    """Return the members that exited or stopped responding during a transfer."""
    return tuple(job.scratch.get(_FAILED, "").splitlines())


def _build_manifest(
    job: Job, observed: SnapshotState, source: MemberSpec, client: Snapshots
) -> Manifest:
    """Build the initial manifest; the snapshot has this revision or a later one."""
    spec, report = job.spec, observed.reports[source.name]
    return Manifest(
        cluster=spec.name,
        cluster_uuid=job.backends.catalog.cluster_uuid(spec.name),
        cluster_id=as_hex(report.cluster_id),
        taken_at=_format_now(),
        revision=report.revision,
        compact_revision=0,  # filled in with the members' hashes
        hash_kv=0,
        keys=client.keys(report.revision),
        members={},
        has_quorum=report.serves,
        member=source.name,
        member_id=as_hex(report.member_id),
        raft_term=report.raft_term,
        etcd_version=report.version,
        authentication=report.wants_login,
        # `spec` is the target of the operation; the stored definition is what runs.
        create=build_create_body(Cluster.objects.get(name=spec.name).to_spec()),
        ports=[[member.client_port, member.peer_port] for member in spec.voters],
        reason=(reason := _reason(job)),
        after_writes=reason == SnapshotReason.SCHEDULED and _follows_writes(job),
        operation=job.operation,
        change_log=_find_base_tag(observed, report),
        branch=_describe_lineage(observed, report),
        expires_at=find_expiry(job),
    )


def _format_now() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def _describe_lineage(observed: SnapshotState, report: MemberReport) -> BranchPosition:
    """Relate the member's data to the last health check, which may precede a reset."""
    seen = observed.seen
    if seen is None or seen.etcd_id != as_hex(report.cluster_id):
        return BranchPosition()
    is_reset = observed.has_new_raft_log or report.revision < seen.revision
    return BranchPosition(lineage=seen.lineage, fell=report.serves and is_reset)


def _find_base_tag(observed: SnapshotState, report: MemberReport) -> str:
    """Return a tag if the member has the history that the change log records."""
    recorder = observed.recorder
    if recorder is None or report.revision < recorder.revision:
        return ""
    if observed.has_new_raft_log and get_reason(recorder.log) != GapReason.RESET:
        return ""  # the recorder has not noticed the reset yet
    is_same = get_etcd_id(recorder.log) == as_hex(report.cluster_id)
    return recorder.base_tag if is_same else ""


def _stream_snapshot(job: Job, observed: SnapshotState, source: MemberSpec) -> None:
    """Save the member's snapshot stream and, in parallel, all members' hashes."""
    client = job.etcd.snapshots(source.name)
    initial = _build_manifest(job, observed, source, client)
    report = observed.reports[source.name]
    if not job.spec.is_managed:
        initial = external.with_source(initial, job.spec, report)
    reachable = [m.name for m in job.spec.voters if observed.reports[m.name].reachable]
    with (
        ThreadPoolExecutor(max_workers=1) as executor,
        closing(client.copy(job.stop)) as chunks,
    ):
        # Start the stream first: a member that is hashing would delay it.
        first = next(chunks, b"")
        # The stream has fixed the data, so no write in it is later than this time.
        initial = replace(initial, taken_at=_format_now())
        hashes_future = executor.submit(
            fetch_hashes, job.etcd, reachable, initial.revision
        )

        def complete(manifest: Manifest, file: Path) -> Manifest:
            manifest = _with_hashes(job, manifest, hashes_future.result())
            manifest = _with_other_revisions(job, manifest, observed.reports)
            manifest = external.with_authentication(manifest, file)
            with file.open("rb") as data:
                marked = read_marked_removed(data) or []
            manifest = replace(manifest, marked_removed=marked)
            return _with_last_revision(client, manifest, file)

        stream = _report_progress(job, chain([first], chunks), report.db_size)
        job.backends.catalog.save(initial, stream, job.guard, complete)


def _with_hashes(
    job: Job, manifest: Manifest, by_member: Mapping[str, KeyspaceHash]
) -> Manifest:
    source_hash = by_member.get(manifest.member)
    if source_hash is None:
        text = say("{name} stopped responding.", name=manifest.member)
        raise Unavailable(text, code="member_down")
    compared = replace(
        manifest,
        compact_revision=max(source_hash.compact_revision, 0),
        hash_kv=source_hash.hash_kv,
        members=compare_hashes(job.spec.voters, by_member, manifest.member),
        no_majority=not has_majority(by_member, manifest.member),
    )
    return (
        external.mark_uncompared(job.spec, compared) if manifest.external else compared
    )


def _with_other_revisions(
    job: Job, manifest: Manifest, reports: Mapping[str, MemberReport]
) -> Manifest:
    """Mark the members that serve, but stay behind or ahead of the source."""
    voters = {name: r for name, r in reports.items() if name in manifest.members}
    if len({report.revision for report in voters.values() if report.serves}) <= 1:
        return manifest
    names = find_other_revisions(manifest.member, voters, _probe(job))
    if all(manifest.members[name] == DataComparison.OTHER for name in names):
        return manifest
    members = {**manifest.members, **dict.fromkeys(names, DataComparison.OTHER.value)}
    results = list(members.values())
    # Without their hashes, it is unknown whether the others agree with each other.
    is_open = results.count(DataComparison.SAME) <= results.count(DataComparison.OTHER)
    return replace(manifest, members=members, no_majority=is_open)


def _with_last_revision(client: Snapshots, manifest: Manifest, file: Path) -> Manifest:
    """Include the writes between the member's report and the start of the stream.

    After a compaction or a failure, only the reported revision has a hash with which
    the file can be verified.
    """
    revision = read_last_revision(file)
    if revision <= manifest.revision:
        return manifest
    with suppress(BackendError):
        hashed, keys = client.hashed(revision), client.keys(revision)
        if max(hashed.compact_revision, 0) == manifest.compact_revision:
            return replace(
                manifest, revision=revision, keys=keys, hash_kv=hashed.hash_kv
            )
    return manifest


def _report_progress(job: Job, chunks: Iterator[bytes], total: int) -> Iterator[bytes]:
    current = 0
    for chunk in chunks:
        current += len(chunk)
        yield chunk
        job.progress(
            {"current": current, "total": max(total, current), "unit": "bytes"}
        )


def cap_reached_failure(needed: int, capacity: int) -> Failed:
    return Failed(
        code="snapshots_full",
        why=say(
            "This snapshot needs {needed} {needed_unit}, but snapshots that must be "
            "kept leave only {room} {room_unit} under the disk cap.",
            needed=format_in_unit(needed, needed),
            needed_unit=get_unit_name(needed),
            room=format_in_unit(capacity, capacity),
            room_unit=get_unit_name(capacity),
        ),
        advice=say("Delete snapshots, or raise ETCDPANEL_SNAPSHOTS_GB."),
    )


def disk_full_failure(needed: int, free: int) -> Failed:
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
