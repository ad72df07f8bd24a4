"""Steps that disarm obsolete alarms and check that a cluster accepts writes."""

from dataclasses import dataclass

from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.releases import Version
from clusters.core.health.write_blockers import (
    CORRUPT,
    WRITES_BLOCKED,
    Alarm,
    Reports,
    needs_credentials,
    obsolete_alarms,
    write_blocker,
    write_failed,
)
from clusters.core.observed import MemberReport
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.plan import StepKind
from clusters.core.reconfiguration.upgrades import MIN_DOWNGRADE_TARGET
from clusters.core.text import NOTHING, Text, say
from clusters.engine.job import Job
from clusters.engine.probes import probe_members
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.interrupted_members import (
    find_exited,
    restart,
    should_restart,
)
from clusters.etcd.auth_errors import CREDENTIALS_REJECTED, CREDENTIALS_REQUIRED
from clusters.etcd.maintenance import Maintenance
from clusters.models import StepRecord

NOT_AUTHORIZED = frozenset(
    {CREDENTIALS_REQUIRED, CREDENTIALS_REJECTED, "login_too_weak"}
)
# The key in `Job.made` for the result of the test write, and its values.
_WRITE, _ACCEPTED, _DENIED = "test_write", "accepted", "denied"
_CLEARED = "cleared"
# The key for the result of cancelling a downgrade; its values are those of the write.
_DOWNGRADE = "cancel_downgrade"


@dataclass(frozen=True, kw_only=True, slots=True)
class AlarmState:
    """The reachable members and the alarms; `denied` is why etcd did not list them."""

    calls: Maintenance
    reports: Reports
    alarms: frozenset[Alarm] = frozenset()
    obsolete: frozenset[Alarm] = frozenset()
    denied: Text = NOTHING


class ClearAlarms(StepHandler):
    """Disarm obsolete alarms. An alarm that still applies stays and fails the step."""

    def probe(self, job: Job) -> dict[str, MemberReport]:
        return probe_members(job.spec, job.backends)

    def observe(self, job: Job) -> AlarmState:
        job.reports.clear()  # reports of earlier steps may show alarms disarmed since
        probed = self.probe(job)
        reports = {name: report for name, report in probed.items() if report.reachable}
        member = next((m for m in job.spec.voters if probed[m.name].serves), None)
        if member is None:
            text = say("No member of {name} is serving.", name=job.spec.name)
            raise Unavailable(text, code="no_quorum")
        client = job.etcd.maintenance(member.name)
        try:
            alarms = client.alarms()
        except BackendError as error:
            if error.code not in NOT_AUTHORIZED:
                raise
            return AlarmState(calls=client, reports=reports, denied=error.text)
        match = Alarm(CORRUPT, 0) in alarms and _hashes_match(job, probed)
        obsolete = obsolete_alarms(job.spec, reports, alarms, hashes_match=match)
        return AlarmState(
            calls=client, reports=reports, alarms=alarms, obsolete=obsolete
        )

    def evaluate(self, job: Job, observed: AlarmState) -> Outcome | None:
        if observed.obsolete:
            return None
        done = Done(message=describe_cleared(job))
        return _find_write_blocker(job, observed) or done

    def apply(self, job: Job, observed: AlarmState) -> None:
        kinds = {alarm.kind for alarm in observed.obsolete}
        try:
            for alarm in sorted(observed.obsolete):
                observed.calls.disarm(alarm)
        except BackendError as error:
            if error.code not in NOT_AUTHORIZED:
                raise
            raise _as_error(needs_credentials(job.spec, kinds, error.text)) from error
        if kinds:
            job.scratch[_CLEARED] = ", ".join(sorted(kinds))


def describe_cleared(job: Job) -> Text:
    """Name the alarms that this step has disarmed."""
    if names := job.scratch.get(_CLEARED):
        return say("cleared {names}", names=names)
    return say("there is no alarm")


class VerifyWrites(ClearAlarms):
    """Clear obsolete alarms, then check that the cluster accepts a write.

    After a restore, it first cancels a downgrade that came with the snapshot, which
    would keep the cluster version from ever rising.
    """

    def observe(self, job: Job) -> AlarmState:
        try:
            return super().observe(job)
        except Unavailable:
            if job.formed:  # as the last step, it must itself recover from a reboot
                _restart_interrupted(job)
            raise

    def evaluate(self, job: Job, observed: AlarmState) -> Outcome | None:
        if _must_cancel_downgrade(job):
            return None
        cleared = super().evaluate(job, observed)
        if not isinstance(cleared, Done):
            return cleared
        if _WRITE not in job.scratch:
            return None
        return Done(message=_describe_write_check(job))

    def apply(self, job: Job, observed: AlarmState) -> None:
        if _must_cancel_downgrade(job):
            job.scratch[_DOWNGRADE] = _cancel_downgrade(observed.calls)
            return
        if observed.obsolete:
            super().apply(job, observed)
            return
        try:
            observed.calls.test_write()
        except Unavailable:
            raise
        except BackendError as error:
            if error.code not in NOT_AUTHORIZED:
                # The write itself may have raised an alarm, which explains it better.
                failure = _find_write_blocker(job, self.observe(job))
                raise _as_error(
                    failure or write_failed(job.spec, error.text)
                ) from error
            job.scratch[_WRITE] = _DENIED
        else:
            job.scratch[_WRITE] = _ACCEPTED


def _must_cancel_downgrade(job: Job) -> bool:
    if not job.restores_snapshot or _DOWNGRADE in job.scratch:
        return False
    version = Version.parse(job.spec.version)
    return version is not None and version.major_minor >= MIN_DOWNGRADE_TARGET


def _cancel_downgrade(calls: Maintenance) -> str:
    """A refusal does not fail the restore: most snapshots have no downgrade."""
    try:
        calls.cancel_downgrade()
    except Unavailable:
        raise
    except BackendError:
        return _DENIED
    return _ACCEPTED


def _describe_write_check(job: Job) -> Text:
    message = say("the cluster accepted a test write")
    if job.scratch[_WRITE] != _ACCEPTED:
        message = say(
            "the cluster has a quorum, free space and no alarm; a test write needs "
            "valid etcd credentials"
        )
    if job.scratch.get(_DOWNGRADE) != _DENIED:
        return message
    note = say(
        "if the snapshot was taken during a downgrade, run etcdctl downgrade cancel "
        "as root"
    )
    return say("{message}; note: {note}", message=message, note=note)


def _restart_interrupted(job: Job) -> None:
    exited = find_exited(job, (m for m in job.spec.peers if not m.is_stopped))
    if interrupted := [one for one in exited if should_restart(job, one)]:
        job.guard()
        restart(job, interrupted)


def _find_write_blocker(job: Job, observed: AlarmState) -> Failed | None:
    # /health names the kinds of active alarms without credentials.
    kinds = {kind for report in observed.reports.values() for kind in report.alarms}
    if observed.denied and kinds:
        return needs_credentials(job.spec, kinds, observed.denied)
    defragmented = _is_all_reclaimed(job, observed.reports)
    alarms = observed.alarms - observed.obsolete
    return write_blocker(
        job.spec, observed.reports, alarms, is_defragmented=defragmented
    )


def _is_all_reclaimed(job: Job, reports: Reports) -> bool:
    """Return whether the operation has left no space to reclaim."""
    if job.step.kind == StepKind.CLEAR_ALARMS:
        return any(key.startswith(StepKind.DEFRAGMENT) for key in job.step.needs)
    # During a space fix, a client may have filled the database with new history.
    revision = max((report.revision for report in reports.values()), default=0)
    steps = StepRecord.objects.filter(
        operation__pk=job.operation, kind=StepKind.COMPACT
    )
    return any(step.result.get("revision") == revision for step in steps)


def _hashes_match(job: Job, reports: Reports) -> bool:
    """Compare all voters at their latest revision, which CORRUPT keeps constant."""
    if not all(reports[member.name].serves for member in job.spec.voters):
        return False
    try:
        hashes = {job.etcd.snapshots(m.name).hashed(0) for m in job.spec.voters}
    except BackendError as error:
        if error.code not in NOT_AUTHORIZED:
            raise
        raise _as_error(needs_credentials(job.spec, [CORRUPT], error.text)) from error
    return len(hashes) == 1


def _as_error(failure: Failed) -> BackendError:
    return BackendError(failure.why, code=WRITES_BLOCKED, advice=failure.advice)
