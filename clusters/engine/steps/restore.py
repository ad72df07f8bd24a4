"""Steps that verify a snapshot or restore a cluster from one."""

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from django.utils import timezone

from clusters.core.backups.manifest import Manifest
from clusters.core.backups.revisions import CANNOT_RAISE, revision_bump
from clusters.core.backups.verification import build_verification, verification_outcome
from clusters.core.errors import BackendError
from clusters.core.hosts.flags import restore_flags
from clusters.core.names import LABEL
from clusters.core.observed import ObservedObject
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.plan import StepKind
from clusters.core.quantities import DISK_NEEDED
from clusters.core.text import say
from clusters.drivers.base import RestoredState, VolumeRestoreSpec
from clusters.drivers.restore_support import STANDALONE_FLAGS, restore_stopped_error
from clusters.engine.backups.awaited_downloads import start_downloads
from clusters.engine.backups.etcdutl import ensure_etcdutl, ensure_image
from clusters.engine.job import Job
from clusters.engine.preflight.ports import require_own_addresses
from clusters.engine.steps.base import VOLUME, StepHandler, name_conflict_failure
from clusters.engine.steps.restore_state import (
    HIGHEST_REVISION_KEY,
    TAKEN_BY,
    build_commit_result,
    find_copied_snapshot,
    find_highest_revision,
    get_sides,
    get_source_snapshot,
    get_step_result,
    require_no_quorum,
    require_stoppable,
    with_old_members,
)
from clusters.etcd_files.bbolt import DamagedDatabaseError
from clusters.etcd_files.lease_remainders import (
    copy_without_remainders,
    count_lease_remainders,
)
from clusters.models import Operation
from clusters.models.backups.snapshot_damage import confirm_damage, is_being_replaced
from clusters.models.operation import OperationKind

_RESTORED, _PREPARED, _HAS_REMAINDERS = "restored", "prepared", "has_remainders"


class PrepareRestore(StepHandler):
    """Prepare a restore before any member stops.

    Ensures that the snapshot is local and every host has a suitable etcdutl and its
    members' address, and records the highest served revision so that all members get
    the same bump.
    """

    def observe(self, job: Job) -> bool:
        return job.spec.snapshot in TAKEN_BY or get_source_snapshot(job) is not None

    def evaluate(self, job: Job, observed: object) -> Outcome | None:
        if not observed:
            return await_download(job)
        if _PREPARED not in job.scratch:
            return None
        highest = int(job.scratch[_PREPARED])
        text = say("highest revision so far: {revision}", revision=highest)
        return Done(message=text, result={HIGHEST_REVISION_KEY: highest})

    def apply(self, job: Job, observed: object) -> None:
        for host in job.spec.hosts:
            ensure_etcdutl(job, host)
        require_own_addresses(job.spec, job.backends)
        old = with_old_members(job)
        if get_sides(job):
            require_stoppable(old)
        elif Operation.objects.filter(
            pk=job.operation, kind=OperationKind.RECOVER
        ).exists():
            require_no_quorum(old)
        source = find_copied_snapshot(job) or get_source_snapshot(job)
        job.scratch[_PREPARED] = str(find_highest_revision(old, source))


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreTarget:
    """A member's target volume, and the snapshot to restore into it."""

    volume: ObservedObject | None
    is_complete: bool
    snapshot: Manifest | None


class RestoreData(StepHandler):
    """Restore the snapshot into a member's volume.

    A volume not known to be complete is recreated: etcd would start on partial data.
    """

    def observe(self, job: Job) -> RestoreTarget:
        observed = job.driver.find_volume(job.volume)
        return RestoreTarget(
            volume=observed,
            is_complete=observed is not None
            and not _is_leftover(job, observed)
            and (bool(observed.holds_data) or _RESTORED in job.scratch),
            snapshot=get_source_snapshot(job),
        )

    def evaluate(self, job: Job, observed: RestoreTarget) -> Outcome | None:
        if observed.volume is not None and not job.owns(observed.volume):
            return name_conflict_failure(VOLUME, observed.volume)
        if observed.is_complete and _HAS_REMAINDERS in job.scratch:
            text = say(
                "volume {name}; the panel's disk had no room to reset the leases to "
                "their full TTL, so some may expire early",
                name=job.volume,
            )
            return Done(message=text)
        if observed.is_complete:
            return Done(message=say("volume {name}", name=job.volume))
        return await_source(job, observed.snapshot)

    def apply(self, job: Job, observed: RestoreTarget) -> None:
        if observed.snapshot is None:
            return
        if observed.volume is not None and _is_leftover(job, observed.volume):
            job.driver.remove_volume(job.volume)
        prepared = get_step_result(job, StepKind.PREPARE_RESTORE)
        if CANNOT_RAISE in prepared:  # an earlier release went on without the bump
            job = replace(job, spec=replace(job.spec, raises_revision=False))
        bump = revision_bump(
            observed.snapshot.revision, prepared.get(HIGHEST_REVISION_KEY, 0)
        )
        flags = restore_flags(job.spec, job.member, bump)
        request = _build_restore_request(job, observed.snapshot, job.volume, flags)
        with _with_full_ttls(job, request.snapshot) as snapshot:
            request = replace(request, snapshot=snapshot)
            job.driver.restore_volume(request, job.progress, job.stop)
        job.scratch[_RESTORED] = job.volume


class VerifySnapshot(StepHandler):
    """Test-restore a snapshot and record the result in its manifest."""

    def observe(self, job: Job) -> Manifest | None:
        return get_source_snapshot(_with_tested_snapshot(job))

    def evaluate(self, job: Job, observed: Manifest | None) -> Outcome | None:
        if job.spec.compares_log and not get_step_result(
            job, StepKind.WRITE_POINT_IN_TIME
        ):
            return Done(message=say("not needed: no snapshot was written"))
        if observed and observed.verification.get("operation") == job.operation:
            return verification_outcome(observed)
        return await_source(_with_tested_snapshot(job), observed)

    def apply(self, job: Job, observed: Manifest | None) -> None:
        if observed is None:
            return
        verification, _seconds = run_verification(job, observed)
        job.guard()
        job.backends.catalog.record_verification(observed.key, verification)


class CommitRestore(StepHandler):
    """Store the restored volumes in the definition once the members use them."""

    def evaluate(self, job: Job, observed: None) -> Outcome | None:
        result = build_commit_result(job.operation, job.spec)
        return Done(message=say("the members use the restored volumes"), result=result)


def run_verification(job: Job, manifest: Manifest) -> tuple[dict[str, Any], float]:
    """Test-restore a snapshot; return the record for its manifest and the seconds."""
    result, seconds = try_snapshot(job, manifest)
    verification = build_verification(
        manifest,
        asdict(result),
        at=datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        seconds=round(seconds),
        version=job.spec.version,
        operation=job.operation,
    )
    return verification, seconds


def try_snapshot(job: Job, manifest: Manifest) -> tuple[RestoredState, float]:
    """Start a temporary member on the step's host; return its state and the seconds."""
    if not job.spec.capabilities.images:
        ensure_image(job, job.step.host, job.spec.version)
    began, volume = time.monotonic(), get_trial_volume(job)
    request = _build_restore_request(job, manifest, volume, STANDALONE_FLAGS)
    state = job.driver.try_snapshot(request, manifest.revision, job.stop)
    return state, time.monotonic() - began


def get_trial_volume(job: Job) -> str:
    return f"{job.spec.name}-trial"


def _with_tested_snapshot(job: Job) -> Job:
    """For a point in time, test the written snapshot instead of its source."""
    key = get_step_result(job, StepKind.WRITE_POINT_IN_TIME).get(
        "key", job.spec.snapshot
    )
    return replace(job, spec=replace(job.spec, snapshot=key))


def _is_leftover(job: Job, volume: ObservedObject) -> bool:
    """Return whether an earlier attempt restored the volume but never used it.

    It may have another revision bump, and members with different bumps would diverge.
    """
    return job.formed and volume.labels.get(f"{LABEL}.operation") != job.operation


@contextmanager
def _with_full_ttls(job: Job, snapshot: Path) -> Iterator[Path]:
    """Yield the snapshot, or a temporary copy without its leases' remainders.

    A full disk must not prevent a restore, and etcdutl reports a damaged file.
    """

    def pace() -> None:
        if job.stop():
            raise restore_stopped_error()

    count = 0
    with suppress(BackendError):
        count = count_lease_remainders(snapshot)
    with ExitStack() as stack:
        restored = snapshot
        if count and (scratch := _reserve_room(job, snapshot, stack)):
            try:
                copy_without_remainders(snapshot, scratch / snapshot.name, pace)
                restored = scratch / snapshot.name
            except OSError, DamagedDatabaseError:
                stack.close()  # the restore needs the space of the partial copy
        if count and restored == snapshot:
            job.scratch[_HAS_REMAINDERS] = job.volume
        yield restored


def _reserve_room(job: Job, snapshot: Path, stack: ExitStack) -> Path | None:
    """Return a folder for a copy, or None if the disk is too full for it."""
    folder = job.backends.catalog.folder
    with suppress(BackendError, OSError):
        # All members copy at once, and a process host restores onto the same disk.
        needed = 2 * len(job.spec.voters) * snapshot.stat().st_size + DISK_NEEDED
        if folder.free() >= needed:
            return stack.enter_context(folder.uploads.reserve_folder())
    return None


def _build_restore_request(
    job: Job, manifest: Manifest, volume: str, flags: tuple[str, ...]
) -> VolumeRestoreSpec:
    return VolumeRestoreSpec(
        volume=volume,
        labels=job.labels,
        snapshot=job.backends.catalog.folder.data(manifest.key),
        version=job.spec.version,
        flags=flags,
        image=ensure_etcdutl(job, job.step.host),
    )


def await_source(job: Job, source: Manifest | None) -> Outcome | None:
    """Wait until the panel's disk has the snapshot, and no copy is replacing it."""
    if source is None:
        return await_download(job)
    return await_replacement(source.key, timezone.now())


def await_replacement(key: str, since: datetime) -> NotYet | None:
    """Retry if a copy is replacing the damaged file, or has done so after `since`."""
    if not is_being_replaced(key, since):
        return None
    start_downloads()
    why = say("The snapshot's file is damaged, and is being replaced with its copy.")
    return NotYet(why=why, retry_in=1)


def await_download(job: Job) -> Outcome:
    """Wait for the snapshot's download from a destination; fail if none has it."""
    began, catalog = timezone.now(), job.backends.catalog
    reason = catalog.request_download(job.spec.snapshot)
    start_downloads()
    if reason is None and get_source_snapshot(job) is not None:
        # The download ended after the step had looked for the file.
        reason = say("The snapshot is being copied to the panel's disk.")
    if reason:
        return NotYet(why=reason, retry_in=1)
    if found := confirm_damage(catalog.folder.root, job.spec.snapshot):
        return await_replacement(job.spec.snapshot, began) or Failed(
            code=found.code, why=found.text, advice=found.advice, touched=False
        )
    return Failed(
        code="snapshot_missing",
        why=say("The snapshot is no longer in the panel's snapshot folder."),
        advice=say(
            "Choose another snapshot on the Backups tab, or from `etcdpanel snapshot "
            "list`."
        ),
        touched=False,
    )
