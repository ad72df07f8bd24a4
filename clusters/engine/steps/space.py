"""Steps that win back space in the databases of members."""

from dataclasses import dataclass

from clusters.core.errors import BackendError
from clusters.core.observed import MemberReport
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.sizes import in_unit, unit
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.steps.base import Handler
from clusters.engine.steps.health import probe_patiently
from clusters.etcd.maintenance import Maintenance

# Defragmenting writes a copy of the pages in use; the margin is for the WAL meanwhile.
_DISK_FACTOR = 1.1
# For so long after a compaction, a member may still report its old size in use.
SETTLE_SECONDS = 3.0
# A busy disk delays the answer, and a missing answer fails the operation.
PROBE_SECONDS = 5.0


@dataclass(frozen=True, kw_only=True, slots=True)
class Asked:
    """A member that serves, and the newest revision of all."""

    calls: Maintenance
    revision: int


class Compact(Handler):
    """All revisions before the current one are dropped."""

    def observe(self, job: Job) -> Asked | None:
        reports = probe_patiently(job, lambda report: report.serves)
        serving = [m for m in job.spec.voters if reports[m.name].serves]
        if not serving:
            return None
        return Asked(
            calls=job.etcd.maintenance(serving[0].name),
            revision=max(reports[member.name].revision for member in serving),
        )

    def evaluate(self, job: Job, seen: Asked | None) -> Outcome | None:
        if seen is None:
            return _nobody(job)
        if dropped := job.scratch.get("compacted"):
            text = say("compacted to revision {revision}", revision=dropped)
            return Done(message=text, result={"revision": int(dropped)})
        return None

    def apply(self, job: Job, seen: Asked | None) -> None:
        if seen is not None:
            seen.calls.compact(seen.revision)
            job.scratch["compacted"] = str(seen.revision)


@dataclass(frozen=True, kw_only=True, slots=True)
class Database:
    """A member's report, and the free bytes on its disk if they are known."""

    report: MemberReport
    disk_free: int | None


class Defragment(Handler):
    """A member has rewritten its database file without the free pages.

    It is never skipped: the reported size in use lags behind a compaction.
    """

    def observe(self, job: Job) -> Database:
        report = job.etcd.probe(job.member.name, PROBE_SECONDS)
        try:
            free = job.driver.free_bytes(job.volume)
        except BackendError:  # members keep serving while their engine is down
            free = None
        return Database(report=report, disk_free=free)

    def evaluate(self, job: Job, seen: Database) -> Outcome | None:
        if not seen.report.reachable:
            return Failed(
                code="member_down",
                why=say("{name} does not answer.", name=job.member.name),
                advice=say("Start it first, then try again."),
            )
        if "size_before" not in job.scratch:
            return _lack_of_disk(job, seen)
        before, size = int(job.scratch["size_before"]), seen.report.db_size
        sizes = {"size": in_unit(size, before), "unit": unit(before)}
        if size >= before:
            return Done(message=say("database size: {size} {unit}", **sizes))
        text = say(
            "{before} → {size} {unit}",
            before=in_unit(before, before),
            **sizes,
        )
        return Done(message=text)

    def apply(self, job: Job, seen: Database) -> None:
        try:
            job.etcd.maintenance(job.member.name).defragment()
        except BackendError as error:
            if "no space left on device" in str(error):
                raise _disk_filled(job) from error
            raise
        job.scratch["size_before"] = str(seen.report.db_size)


def _lack_of_disk(job: Job, seen: Database) -> Outcome | None:
    needed = int(seen.report.db_size_in_use * _DISK_FACTOR)
    if seen.disk_free is None or seen.disk_free >= needed:
        return None
    why = say(
        "Defragmenting {name} needs {needed} {unit} of disk space for a copy of its "
        "database, but only {free} {unit} are free.",
        name=job.member.name,
        needed=in_unit(needed, needed),
        free=in_unit(seen.disk_free, needed),
        unit=unit(needed),
    )
    if job.waited < SETTLE_SECONDS:
        return NotYet(why=why, retry_in=0.2)
    advice = say(
        "Free disk space on {host} or delete keys, then try again.",
        host=job.member.host,
    )
    return Failed(code="disk_full", why=why, advice=advice)


def _disk_filled(job: Job) -> BackendError:
    return BackendError(
        say(
            "The disk of {name} filled up during defragmentation, and etcd may have "
            "left a temporary file (db.tmp.*) that keeps it full.",
            name=job.member.name,
        ),
        code="disk_full",
        advice=say(
            "Restart the member now (etcdpanel restart-member {cluster} {name}), which "
            "removes the file. Free disk space on {host} before you try again.",
            cluster=job.spec.name,
            name=job.member.name,
            host=job.member.host,
        ),
    )


def _nobody(job: Job) -> Failed:
    return Failed(
        code="no_quorum",
        why=say("No member of {name} is serving.", name=job.spec.name),
        advice=say("Start the members first, then try again."),
    )
