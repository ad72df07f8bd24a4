"""Timeouts of steps."""

from datetime import timedelta

from django.db.models.functions import Now

from clusters.core.plan import StepKind
from clusters.core.spec import ClusterSpec
from clusters.engine.steps.health import WAITS_FOR_QUORUM
from clusters.models import Observation, StepRecord

DEFAULT_STEP_TIMEOUT = timedelta(seconds=90)
STEP_TIMEOUTS: dict[StepKind, timedelta] = {
    StepKind.CHECK_HOST: timedelta(seconds=20),
    StepKind.CHECK_DISCOVERY: timedelta(seconds=20),
    StepKind.PULL_IMAGE: timedelta(minutes=40),
    StepKind.PROMOTE_MEMBER: timedelta(minutes=45),
    StepKind.COMPACT: timedelta(minutes=10),
    StepKind.DEFRAGMENT: timedelta(minutes=30),
    StepKind.TAKE_SNAPSHOT: timedelta(minutes=60),
    StepKind.COPY_FIRST: timedelta(minutes=60),
    StepKind.VERIFY_SNAPSHOT: timedelta(minutes=60),
    StepKind.PREPARE_RESTORE: timedelta(minutes=60),
    StepKind.SAVE_PREVIOUS_DATA: timedelta(minutes=60),
    StepKind.SAVE_RUNNING_DATA: timedelta(minutes=60),
    StepKind.TAKE_OFFLINE_SNAPSHOT: timedelta(minutes=60),
    StepKind.RESTORE_KEYS: timedelta(minutes=60),
    StepKind.RESTORE_DATA: timedelta(minutes=60),
}
# The wait for registrations times out first: it knows which members are missing.
REGISTRATION_SHARE = 0.9
ROLLBACK_STEP_TIMEOUT = timedelta(minutes=10)
# Long timeouts are for copying data, not for waiting on a machine that is gone.
LOST_HOST_TIMEOUT = timedelta(minutes=3)
_NEEDS_ALL_HOSTS = {StepKind.PREPARE_RESTORE, StepKind.TAKE_OFFLINE_SNAPSHOT}


def get_step_timeout(record: StepRecord, bootstrap: timedelta) -> timedelta:
    """Return the timeout across all attempts; `bootstrap` is the configured one."""
    if record.rollback or record.operation.rules.removes:
        return ROLLBACK_STEP_TIMEOUT
    if record.kind == StepKind.AWAIT_REGISTRATION:
        return bootstrap * REGISTRATION_SHARE
    if record.kind in WAITS_FOR_QUORUM:
        return bootstrap
    return STEP_TIMEOUTS.get(StepKind(record.kind), DEFAULT_STEP_TIMEOUT)


def has_lost_host(record: StepRecord, spec: ClusterSpec, waited: timedelta) -> bool:
    """Return whether the step has waited too long for a host that fails its checks."""
    if waited < LOST_HOST_TIMEOUT or record.rollback or record.operation.rules.removes:
        return False
    hosts = spec.hosts if record.kind in _NEEDS_ALL_HOSTS else (record.host,)
    checks = Observation.objects.filter(
        host__name__in=hosts, since__lte=Now() - LOST_HOST_TIMEOUT
    )
    return checks.exclude(status="usable").exists()
