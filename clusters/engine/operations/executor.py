"""Run one attempt at a step: observe, evaluate, check the fence, apply, verify."""

from datetime import datetime
from typing import Any

from django.utils import timezone

from clusters.backups.snapshot_files import DamagedSnapshotError
from clusters.core.errors import BackendError, Unavailable
from clusters.core.outcome import Failed, NotYet, Outcome
from clusters.core.plan import StepKind
from clusters.core.text import say
from clusters.drivers.fence import fenced
from clusters.engine import failpoints
from clusters.engine.external.advice import external_advice
from clusters.engine.job import Job
from clusters.engine.operations.rollback_skips import execute_unless_skipped
from clusters.engine.steps import (
    authentication,
    change_checks,
    clone_source,
    connect,
    discovery,
    dns,
    drill,
    final_snapshot,
    hand_over,
    health,
    hosts,
    images,
    import_keys,
    last_writes,
    leadership,
    listed_check,
    lost_hosts,
    members,
    membership,
    migration_source,
    migration_target,
    moves,
    networks,
    paths,
    point_in_time,
    pre_restore_snapshots,
    proxies,
    rehearsal,
    removal_check,
    replacement_check,
    replayed_space,
    restore,
    snapshots,
    space,
    stalled_learner,
    stop,
    stop_snapshots,
    tls_changes,
    undo_delete,
    versions,
    volumes,
    wal_replay,
    writes,
)
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.external_maintenance import EXTERNAL_HANDLERS
from clusters.engine.steps.restore_state import get_source_snapshot
from clusters.models.backups.snapshot_damage import confirm_damage

HANDLERS: dict[StepKind, StepHandler] = {
    StepKind.CHECK_HOST: hosts.CheckHost(),
    StepKind.CHECK_DISCOVERY: discovery.CheckDiscovery(),
    StepKind.CHECK_PATHS: paths.CheckPaths(),
    StepKind.PULL_IMAGE: images.PullImage(),
    StepKind.CREATE_NETWORK: networks.CreateNetwork(),
    StepKind.JOIN_NETWORK: networks.JoinNetwork(),
    StepKind.PREPARE_DISCOVERY: discovery.PrepareToken(),
    StepKind.ATTACH_STORE: discovery.AttachStore(),
    StepKind.CREATE_DNS: dns.CreateDns(),
    StepKind.START_DNS: dns.StartDns(),
    StepKind.AWAIT_DNS: dns.AwaitDns(),
    StepKind.CREATE_VOLUME: volumes.CreateVolume(),
    StepKind.CREATE_MEMBER: members.CreateMember(),
    StepKind.START_MEMBER: members.StartMember(),
    StepKind.AWAIT_REGISTRATION: discovery.AwaitRegistration(),
    StepKind.AWAIT_HEALTH: health.AwaitHealth(),
    StepKind.CHECK_LISTED: listed_check.CheckListed(),
    StepKind.CHECK_MEMBER: replacement_check.CheckReplacement(),
    StepKind.CHECK_CHANGE: change_checks.CheckChange(),
    StepKind.CHECK_REMOVAL: removal_check.CheckRemoval(),
    StepKind.MOVE_LEADER: leadership.MoveLeader(),
    StepKind.HAND_OVER: leadership.HandOverLeadership(),
    StepKind.STOP_MEMBER: stop.StopMember(),
    StepKind.CHECK_SPACE: space.CheckSpace(),
    StepKind.COMPACT: space.Compact(),
    StepKind.DEFRAGMENT: space.Defragment(),
    StepKind.CLEAR_ALARMS: writes.ClearAlarms(),
    StepKind.VERIFY_WRITES: writes.VerifyWrites(),
    StepKind.ENABLE_AUTH: authentication.EnableAuth(),
    StepKind.TAKE_SNAPSHOT: snapshots.TakeSnapshot(),
    StepKind.COPY_FIRST: final_snapshot.TakeSafetySnapshot(),
    StepKind.SAVE_BEFORE_STOP: stop_snapshots.SaveBeforeStop(),
    StepKind.SAVE_AFTER_STOP: last_writes.SaveLastWrites(),
    StepKind.SAVE_HISTORY: point_in_time.SaveHistory(),
    StepKind.WRITE_POINT_IN_TIME: point_in_time.WritePointInTime(),
    StepKind.VERIFY_SNAPSHOT: restore.VerifySnapshot(),
    StepKind.FETCH_BACKUP: drill.FetchBackup(),
    StepKind.REPLAY_BACKUP: drill.ReplayBackup(),
    StepKind.RESTORE_BACKUP: drill.RestoreBackup(),
    StepKind.COMPARE_BACKUP: drill.CompareBackup(),
    StepKind.PREPARE_RESTORE: restore.PrepareRestore(),
    StepKind.SAVE_PREVIOUS_DATA: pre_restore_snapshots.SavePreviousData(),
    StepKind.SAVE_RUNNING_DATA: pre_restore_snapshots.SaveRunningData(
        reads_volumes=False
    ),
    StepKind.TAKE_OFFLINE_SNAPSHOT: pre_restore_snapshots.SaveOfflineSnapshot(),
    StepKind.RESTORE_DATA: restore.RestoreData(),
    StepKind.COMMIT_DATA: restore.CommitRestore(),
    StepKind.CHECK_SOURCE: migration_source.CheckSource(),
    StepKind.COPY_SOURCE: migration_source.CopySource(),
    StepKind.CLONE_SOURCE: clone_source.CloneSource(),
    StepKind.HASH_SOURCE: migration_source.HashSource(),
    StepKind.RECHECK_SOURCE: migration_source.RecheckSource(),
    StepKind.PROVE_COPY: migration_target.ProveCopy(),
    StepKind.TIME_RESTORE: rehearsal.TimeRestore(),
    StepKind.ESTIMATE_PAUSE: rehearsal.EstimatePause(),
    StepKind.RESTORE_KEYS: undo_delete.RestoreOrUndo(),
    StepKind.IMPORT_KEYS: import_keys.ImportKeys(),
    StepKind.COMMIT_OPTIONS: change_checks.CommitOptions(),
    StepKind.PREPARE_DOWNGRADE: versions.PrepareDowngrade(),
    StepKind.CHECK_MEMBER_LISTS: wal_replay.CheckMemberLists(),
    StepKind.CREATE_FOR_RAFT_SNAPSHOT: wal_replay.CreateForRaftSnapshot(),
    StepKind.COMMIT_VERSION: versions.CommitVersion(),
    StepKind.UNSET_RESTART_POLICY: members.UnsetRestartPolicy(),
    StepKind.REMOVE_UNKNOWN_MEMBER: membership.RemoveUnknownMember(),
    StepKind.LEAVE_CLUSTER: membership.LeaveCluster(),
    StepKind.JOIN_CLUSTER: membership.JoinCluster(),
    StepKind.RESTART_STALLED_LEARNER: stalled_learner.RestartStalledLearner(),
    StepKind.PROMOTE_MEMBER: membership.PromoteMember(),
    StepKind.AWAIT_MEMBER: replayed_space.AwaitMemberWithSpace(),
    StepKind.AWAIT_CLIENTS: moves.AwaitClients(),
    StepKind.COMMIT_ADDRESS: moves.CommitAddress(),
    StepKind.UPDATE_PEER_URL: moves.UpdatePeerUrl(),
    StepKind.COMMIT_MOVE: moves.CommitMove(),
    StepKind.COMMIT_TLS: tls_changes.CommitTls(),
    StepKind.INSTALL_TLS: tls_changes.InstallTls(),
    StepKind.START_PROXY: proxies.StartProxy(),
    StepKind.AWAIT_PROXY: proxies.AwaitProxy(),
    StepKind.DETACH_STORE: discovery.DetachStore(),
    StepKind.SET_RESTART_POLICY: members.SetRestartPolicy(),
    StepKind.REMOVE_MEMBER: members.RemoveMember(),
    StepKind.FORGET_MEMBER: members.ForgetMember(),
    StepKind.REMOVE_VOLUME: volumes.RemoveVolume(),
    StepKind.REMOVE_OLD_DATA: volumes.RemoveOldData(),
    StepKind.REMOVE_DNS: dns.RemoveDns(),
    StepKind.LEAVE_NETWORK: networks.LeaveNetwork(),
    StepKind.REMOVE_NETWORK: networks.RemoveNetwork(),
    StepKind.EXAMINE_CLUSTER: connect.ExamineCluster(),
    StepKind.RECORD_HAND_OVER: hand_over.RecordHandOver(),
    StepKind.FORGET_CLUSTER: hosts.ForgetCluster(),
}

_DAMAGE_CODES = ("restore_failed", "snapshot_damaged")
_MIN_RETRY_SECONDS = 0.1
_MAX_RETRY_SECONDS = 1.0
# These errors mean a concurrent call won, usually an earlier attempt at this step that
# is still in flight: Docker reserves a name before it lists the object.
_RACE_CODES = {"name_taken", "members_changing"}


def execute_step(job: Job) -> Outcome:
    """Run one attempt at a step, turning backend errors into outcomes."""
    if job.skips is not None:
        return execute_unless_skipped(job, job.skips, _execute)
    return _execute(job)


def _execute(job: Job) -> Outcome:
    handler = HANDLERS[job.step.kind]
    if not job.spec.is_managed:
        handler = EXTERNAL_HANDLERS.get(job.step.kind, handler)
    can_skip = bool(job.step.host) and (
        job.skips_unreachable or handler.is_cleanup(job)
    )
    if can_skip and lost_hosts.is_known_unusable(job):
        return lost_hosts.skipped_outcome(job)
    began = timezone.now()
    try:
        return _attempt(handler, job)
    except BackendError as error:
        is_unavailable = isinstance(error, Unavailable)
        has_waited = is_unavailable and job.waited >= lost_hosts.HOST_WAIT_SECONDS
        if can_skip and (has_waited or lost_hosts.keeps_failing(job)):
            return lost_hosts.skipped_outcome(job)
        if is_unavailable:
            # An election ends quickly; a Docker restart takes longer.
            retry_in = min(max(_MIN_RETRY_SECONDS, job.waited), _MAX_RETRY_SECONDS)
            return NotYet(why=error.text, retry_in=retry_in)
        return _handle_error(job, error, began)


def _handle_error(job: Job, error: BackendError, began: datetime) -> Outcome:
    if key := _find_suspect_snapshot(job, error):
        found = confirm_damage(job.backends.catalog.folder.root, key)
        if waiting := restore.await_replacement(key, began):
            return waiting
        if found:
            return Failed(code=found.code, why=found.text, advice=found.advice)
    advice = error.advice if job.spec.is_managed else external_advice(error)
    return Failed(code=error.code, why=error.text, advice=advice)


def _find_suspect_snapshot(job: Job, error: BackendError) -> str:
    if isinstance(error, DamagedSnapshotError):
        return error.key
    source = get_source_snapshot(job) if error.code in _DAMAGE_CODES else None
    return source.key if source else ""


def _attempt(handler: StepHandler, job: Job) -> Outcome:
    observed = handler.observe(job)
    outcome = handler.evaluate(job, observed)
    if outcome is not None:
        return outcome
    # The failpoint precedes the fence check, which stops a worker that hung there past
    # its lease.
    failpoints.trigger_failpoint(job.step.kind, "before_call")
    job.guard()
    with fenced(job.guard):
        error = _apply(handler, job, observed)
    failpoints.trigger_failpoint(job.step.kind, "after_call")
    outcome = handler.verify(job, handler.observe(job))
    if outcome is not None:
        return outcome
    if error is not None:
        return NotYet(why=error.text, retry_in=_MIN_RETRY_SECONDS)
    return NotYet(why=say("not visible on the host yet"), retry_in=_MIN_RETRY_SECONDS)


def _apply(handler: StepHandler, job: Job, observed: Any) -> BackendError | None:
    try:
        handler.apply(job, observed)
    except Unavailable:
        raise
    except BackendError as error:
        if error.code not in _RACE_CODES:
            raise
        return error
    return None
