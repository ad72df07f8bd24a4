"""Steps that win back space in the databases of members."""

from dataclasses import dataclass

from clusters.core.observed import MemberReport
from clusters.core.outcome import Done, Failed, Outcome
from clusters.core.sizes import in_unit, unit
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.steps.base import Handler
from clusters.engine.steps.health import endpoint_of, probe_members
from clusters.etcd.maintenance import Maintenance


@dataclass(frozen=True, kw_only=True, slots=True)
class Asked:
    """A member that serves, and the newest revision of all."""

    calls: Maintenance
    revision: int


class Compact(Handler):
    """All revisions before the current one are dropped."""

    def look(self, job: Job) -> Asked | None:
        reports = probe_members(job.spec, job.tools)
        serving = [m for m in job.spec.voters if reports[m.name].serves]
        if not serving:
            return None
        driver = job.tools.drivers[serving[0].host]
        endpoint = endpoint_of(job.spec, driver, serving[0])
        calls = driver.maintenance(endpoint)
        return Asked(
            calls=calls,
            revision=max(reports[member.name].revision for member in serving),
        )

    def judge(self, job: Job, seen: Asked | None) -> Outcome | None:
        if seen is None:
            return _nobody(job)
        if dropped := job.made.get("compacted"):
            text = say("revisions before {revision} are dropped", revision=dropped)
            return Done(message=text)
        return None

    def act(self, job: Job, seen: Asked | None) -> None:
        if seen is not None:
            seen.calls.compact(seen.revision)
            job.made["compacted"] = str(seen.revision)


class Defragment(Handler):
    """The file of a member is as large as what is in it."""

    def look(self, job: Job) -> MemberReport:
        return job.driver.probe(endpoint_of(job.spec, job.driver, job.member), 1.0)

    def judge(self, job: Job, seen: MemberReport) -> Outcome | None:
        name = job.member.name
        if not seen.reachable:
            return Failed(
                code="member_down",
                why=say("{name} does not answer.", name=name),
                advice=say("Start it first, then try again."),
            )
        # The size in use lags behind a compaction, so it cannot justify skipping this.
        if "defragmented" not in job.made:
            return None
        size, of = in_unit(seen.db_size, seen.db_size), unit(seen.db_size)
        text = say("its file has {size} {unit}", size=size, unit=of)
        return Done(message=text)

    def act(self, job: Job, seen: MemberReport) -> None:
        job.driver.maintenance(seen.endpoint).defragment()
        job.made["defragmented"] = "yes"


def _nobody(job: Job) -> Failed:
    return Failed(
        code="no_quorum",
        why=say("No member of {name} serves.", name=job.spec.name),
        advice=say("Start the members first, then try again."),
    )
