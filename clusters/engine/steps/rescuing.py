"""Steps that save the data which a restore or a recovery replaces."""

import json
from dataclasses import replace

from django.utils import timezone

from clusters.core.errors import BackendError, Unavailable
from clusters.core.observed import RunState
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.plan import StepKind
from clusters.core.plan.restoring import DAYS_KEPT, EARLIER
from clusters.core.snapshots import OWN, Manifest, Reason, in_words
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import Text, say
from clusters.core.topology import quorum
from clusters.engine.job import Job
from clusters.engine.offline_snapshots import NOTHING_LEFT, save_most_advanced
from clusters.engine.steps.base import Handler
from clusters.engine.steps.restore_state import (
    refuse_with_quorum,
    saved_by,
    with_old_members,
)
from clusters.engine.steps.snapshots import Sight, TakeSnapshot
from clusters.models import Cluster, Snapshot

# The key in `Job.made` for the reason why no snapshot could be taken.
_SKIPPED = "skipped"


class SaveRunningData(TakeSnapshot):
    """Take a snapshot of a member that still runs, before it is stopped.

    Its volume may be gone, damaged or on an unreachable host. Without a quorum it would
    not answer again after a restart.
    """

    def look(self, job: Job) -> Sight:
        return super().look(with_old_members(job))

    def judge(self, job: Job, seen: Sight) -> Outcome | None:
        if seen.taken is not None:
            return _saved(seen.taken)
        if job.spec.snapshot != OWN and _majority_has_volumes(job):
            return Done(message=say("not needed: most members have their volumes"))
        try:
            outcome = super().judge(job, seen)
        except BackendError as error:  # a login needs a quorum
            _skip(job, error.text)
        else:
            if isinstance(outcome, Failed):
                _skip(job, outcome.why)
        why = _skipped(job)
        return Done(message=say("skipped: {why}", why=why)) if why else None

    def act(self, job: Job, seen: Sight) -> None:
        try:
            super().act(with_old_members(job), seen)
        except Unavailable:
            raise
        except BackendError as error:
            _skip(job, error.text)


class _SaveVolumes(Handler):
    """A step that takes a snapshot from volumes."""

    def look(self, job: Job) -> Manifest | None:
        return job.tools.shelf.taken_by(_tagged(job).operation, job.spec.name)

    def judge(self, job: Job, seen: Manifest | None) -> Outcome | None:
        if seen is not None:
            return _saved(seen)
        if why := _skipped(job):
            text = say(
                "No snapshot was taken: {why} The old volumes stay for {days} days.",
                why=why,
                days=DAYS_KEPT,
            )
            return Done(message=text)
        return None


class RescueData(_SaveVolumes):
    """Save the data of the most advanced member, after all members have stopped.

    A recovery continues with that snapshot. A restore goes on without one if none can
    be taken, because it leaves the old volumes untouched.
    """

    def judge(self, job: Job, seen: Manifest | None) -> Outcome | None:
        running = saved_by(job, StepKind.SAVE_RUNNING_DATA)
        is_over = seen is not None or _SKIPPED in job.made
        if running and is_over and (seen is None or running.revision > seen.revision):
            return _saved(running)
        return super().judge(job, seen)

    def act(self, job: Job, seen: Manifest | None) -> None:
        old = with_old_members(job)
        members = [member for member in old.spec.voters if _stop(job, member)]
        if len(members) < len(old.spec.voters):
            refuse_with_quorum(old)  # among members that the panel cannot stop
        is_source = job.spec.snapshot == OWN
        reason = Reason.RECOVERY if is_source else Reason.BEFORE_RESTORE
        running = saved_by(job, StepKind.SAVE_RUNNING_DATA)
        try:
            saved = save_most_advanced(_tagged(old), members, reason)
        except BackendError as error:
            has_fallback = running is not None and error.code == NOTHING_LEFT
            if isinstance(error, Unavailable) or (is_source and not has_fallback):
                raise
            _skip(job, error.text)
            return
        if running and running.revision <= saved.revision:
            superseded = Snapshot.objects.filter(key=running.key, pinned=False)
            superseded.update(deleted_at=timezone.now(), is_settled=False)


class SaveEarlierData(_SaveVolumes):
    """Take a snapshot of the volumes that the previous restore kept without one."""

    def act(self, job: Job, seen: Manifest | None) -> None:
        stored = Cluster.objects.get(name=job.spec.name).earlier
        if not stored:
            text = say("{name} was not restored.", name=job.spec.name)
            raise BackendError(text, code="nothing_to_undo")
        spec = ClusterSpec.from_json(stored["spec"])
        earlier = replace(_tagged(job), spec=spec, images={})
        members = [member for member in spec.voters if _is_reachable(job, member)]
        try:
            save_most_advanced(earlier, members, Reason.BEFORE_RESTORE)
        except BackendError as error:
            if job.stop() or job.spec.snapshot == EARLIER:
                raise
            _skip(job, error.text)


def _tagged(job: Job) -> Job:
    """One operation saves several snapshots, so their manifests name the step too."""
    return replace(job, operation=f"{job.operation}/{job.step.kind}")


def _is_reachable(job: Job, member: MemberSpec) -> bool:
    """Hosts that the new members need are waited for; all others may be gone."""
    driver = job.tools.drivers.get(member.host)
    if driver is None:
        return False
    return member.host in job.spec.hosts or driver.facts().usable


def _majority_has_volumes(job: Job) -> bool:
    old = with_old_members(job).spec
    volumes = (
        job.tools.drivers[member.host].find_volume(old.volume(member))
        for member in old.voters
        if member.host in job.spec.hosts
    )
    count = sum(seen is not None and seen.holds_data is not False for seen in volumes)
    return count >= quorum(len(old.voters))


def _stop(job: Job, member: MemberSpec) -> bool:
    """Stop a member that returned after planning; False if its host is unreachable."""
    if not _is_reachable(job, member):
        return False
    driver = job.tools.drivers[member.host]
    seen = driver.find_instance(job.spec.instance(member))
    if seen is not None and job.owns(seen) and seen.state != RunState.EXITED:
        driver.stop_instance(seen.id)
    return True


def _skip(job: Job, why: Text) -> None:
    job.made[_SKIPPED] = json.dumps(why.as_json())


def _skipped(job: Job) -> Text:
    return Text.from_json(json.loads(job.made.get(_SKIPPED, "null")))


def _saved(taken: Manifest) -> Done:
    """The result repeats what the recovery report needs, since snapshots expire."""
    result = {
        "key": taken.key,
        "member": taken.member,
        "revision": taken.revision,
        "keys": taken.keys,
    }
    return Done(message=in_words(taken), result=result)
