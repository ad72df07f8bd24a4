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
from clusters.core.sizes import DISK_NEEDED, in_unit, unit
from clusters.core.snapshot_source import snapshot_source
from clusters.core.snapshots import Manifest, Reason, in_words, like
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.engine.belonging import without_strangers
from clusters.engine.job import Job
from clusters.engine.steps.base import Handler
from clusters.engine.steps.comparing import compared, hashes
from clusters.engine.steps.health import probe_patiently
from clusters.engine.steps.logins import UNANSWERED, shut_out
from clusters.etcd.snapshots import Hashed, Snapshots
from clusters.models import Cluster, Operation
from clusters.models.operation import Kind, Via

# Steps of earlier releases stored this message, so it stays in the catalog.
_SKIPPED = say("no snapshot could be taken: {why}")
_FAILED = "failed"
_REASONS: dict[str, Reason] = {
    Kind.DELETE: Reason.BEFORE_DELETE,
    Kind.RESTORE: Reason.BEFORE_RESTORE,
    Kind.RECOVER: Reason.RECOVERY,
}
# The disk cap never blocks a restore, an undo or a recovery.
_UNCAPPED = (Reason.BEFORE_RESTORE, Reason.RECOVERY)


@dataclass(frozen=True, kw_only=True, slots=True)
class Sight:
    """What this operation has finished before; otherwise how the members are."""

    taken: Manifest | None
    reports: Mapping[str, MemberReport] = field(default_factory=dict)
    source: MemberSpec | None = None
    free: int = 0
    capacity: int = 0


class TakeSnapshot(Handler):
    """The data of one member is in the panel's folder, checked and described."""

    def observe(self, job: Job) -> Sight:
        shelf = job.backends.catalog
        if taken := shelf.find_by_operation(job.operation, job.spec.name):
            return Sight(taken=taken)
        answers = probe_patiently(job, lambda report: report.reachable)
        reports = without_strangers(job.spec, answers)
        return Sight(
            taken=None,
            reports=reports,
            source=snapshot_source(job.spec, reports, _failed(job)),
            free=shelf.folder.free(),
            capacity=shelf.available_bytes(job.spec.name, _reason(job)),
        )

    def evaluate(self, job: Job, seen: Sight) -> Outcome | None:
        if seen.taken is not None:
            return Done(message=in_words(seen.taken), result={"key": seen.taken.key})
        if seen.source is None:
            return Failed(
                code="no_member",
                why=say("No member of {name} answers.", name=job.spec.name),
                advice=say("Start a member first, then try again."),
            )
        said = seen.reports[seen.source.name]
        if refusal := shut_out(job.spec, said):
            if refusal.code == UNANSWERED:
                raise refusal
            return Failed(code=refusal.code, why=refusal.text, advice=refusal.advice)
        if seen.capacity < said.db_size and _reason(job) not in _UNCAPPED:
            return _too_many(said.db_size, max(seen.capacity, 0))
        needed = said.db_size + DISK_NEEDED
        return _no_room(needed, seen.free) if seen.free < needed else None

    def apply(self, job: Job, seen: Sight) -> None:
        if seen.source is None:
            return
        try:
            _copy(job, seen, seen.source)
        except Unavailable:
            job.scratch[_FAILED] = " ".join({*_failed(job), seen.source.name})
            raise


class CopyFirst(TakeSnapshot):
    """The safety snapshot before a change, which does not begin if this step fails."""


def _reason(job: Job) -> Reason:
    kind, via = Operation.objects.values_list("kind", "via").get(pk=job.operation)
    if kind == Kind.SNAPSHOT:
        return Reason.SCHEDULED if via == Via.PANEL else Reason.MANUAL
    return _REASONS.get(kind, Reason.BEFORE_CHANGE)


def _failed(job: Job) -> tuple[str, ...]:
    """Members that ended, or fell silent, while they were asked."""
    return tuple(job.scratch.get(_FAILED, "").split())


def _described(job: Job, seen: Sight, source: MemberSpec, calls: Snapshots) -> Manifest:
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
        create=like(Cluster.objects.get(name=spec.name).to_spec()),
        ports=[[member.client_port, member.peer_port] for member in spec.voters],
        reason=_reason(job),
        operation=job.operation,
    )


def _copy(job: Job, seen: Sight, source: MemberSpec) -> None:
    """Write down what the member sends, and what all members hold at that time."""
    calls = job.etcd.snapshots(source.name)
    described = _described(job, seen, source, calls)
    there = [m.name for m in job.spec.voters if seen.reports[m.name].reachable]
    total = seen.reports[source.name].db_size
    with (
        ThreadPoolExecutor(max_workers=1) as beside,
        closing(calls.copy(job.stop)) as pieces,
    ):
        # A member that reckons its hash does not begin with a copy before it has it.
        first = next(pieces, b"")
        told = beside.submit(hashes, job.spec, job.backends, there, described.revision)
        job.backends.catalog.save(
            described,
            _counted(job, chain([first], pieces), total),
            job.guard,
            lambda taken: _compared(job, taken, told.result()),
        )


def _compared(job: Job, taken: Manifest, told: Mapping[str, Hashed]) -> Manifest:
    own = told.get(taken.member)
    if own is None:
        text = say("{name} stopped responding.", name=taken.member)
        raise Unavailable(text, code="member_down")
    return replace(
        taken,
        compact_revision=max(own.compact_revision, 0),
        hash_kv=own.hash_kv,
        members=compared(job.spec.voters, told, taken.member),
    )


def _counted(job: Job, pieces: Iterator[bytes], total: int) -> Iterator[bytes]:
    current = 0
    for piece in pieces:
        current += len(piece)
        yield piece
        job.progress(
            {"current": current, "total": max(total, current), "unit": "bytes"}
        )


def _too_many(needed: int, room: int) -> Failed:
    return Failed(
        code="snapshots_full",
        why=say(
            "This snapshot needs {needed} {needed_unit}, but snapshots that must be "
            "kept leave only {room} {room_unit} under the disk cap.",
            needed=in_unit(needed, needed),
            needed_unit=unit(needed),
            room=in_unit(room, room),
            room_unit=unit(room),
        ),
        advice=say("Delete snapshots, or raise ETCDPANEL_SNAPSHOTS_GB."),
    )


def _no_room(needed: int, free: int) -> Failed:
    return Failed(
        code="disk_full",
        why=say(
            "A snapshot needs {needed} {needed_unit} on the panel's disk, and only "
            "{free} {free_unit} are free.",
            needed=in_unit(needed, needed),
            needed_unit=unit(needed),
            free=in_unit(free, free),
            free_unit=unit(free),
        ),
        advice=say("Free up disk space, or delete unneeded snapshots."),
    )
