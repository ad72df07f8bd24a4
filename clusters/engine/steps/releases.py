"""Steps that lead a cluster from one release of etcd to another."""

from collections.abc import Mapping

from clusters.core.observed import MemberVersions
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.releases import Version
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say
from clusters.core.upgrades import MIN_DOWNGRADE_TARGET
from clusters.engine.job import Backends, Job
from clusters.engine.steps.base import StepHandler
from clusters.etcd.maintenance import Maintenance

POLL_SECONDS = 0.5


class VersionHandler(StepHandler):
    """A step that asks all members for their releases."""

    def observe(self, job: Job) -> Mapping[str, MemberVersions]:
        return fetch_member_versions(job.spec, job.backends)


class PrepareDowngrade(VersionHandler):
    """All members write what the older release can read; before that none may start."""

    def evaluate(self, job: Job, seen: Mapping[str, MemberVersions]) -> Outcome | None:
        goal = _minor_version(job.spec.version)
        waiting = [
            name
            for name, said in seen.items()
            if goal not in {_minor_version(said.server), _minor_version(said.storage)}
        ]
        if not waiting:
            text = say("all members are compatible with etcd {line}", line=goal)
            return Done(message=text)
        if "asked" not in job.scratch:
            return None
        return _not_yet(
            say(
                "waiting for {names} to prepare the downgrade", names=", ".join(waiting)
            )
        )

    def apply(self, job: Job, seen: Mapping[str, MemberVersions]) -> None:
        get_maintenance_client(job.spec, job.backends).downgrade(
            _minor_version(job.spec.version)
        )
        job.scratch["asked"] = "yes"


class CommitVersion(VersionHandler):
    """The members work together as the release does, and so says the definition.

    A downgrade that etcd has not ended by then would hold them back at an upgrade.
    """

    def evaluate(self, job: Job, seen: Mapping[str, MemberVersions]) -> Outcome | None:
        goal = _minor_version(job.spec.version)
        works = all(_minor_version(said.cluster) == goal for said in seen.values())
        if "cancelled" not in job.scratch and _may_have_pending_downgrade(
            job.spec, works=works
        ):
            return None
        if works:
            return Done(message=say("the cluster version is {line}", line=goal))
        return _not_yet(say("the cluster version is not {line} yet", line=goal))

    def apply(self, job: Job, seen: Mapping[str, MemberVersions]) -> None:
        get_maintenance_client(job.spec, job.backends).cancel_downgrade()
        job.scratch["cancelled"] = "yes"


def _may_have_pending_downgrade(spec: ClusterSpec, *, works: bool) -> bool:
    """Whether a downgrade may still be under way."""
    now, before = Version.parse(spec.version), Version.parse(spec.former_version)
    if now is None or (before is not None and before.major_minor > now.major_minor):
        return True
    return not works and now.major_minor > MIN_DOWNGRADE_TARGET


def fetch_member_versions(
    spec: ClusterSpec, tools: Backends
) -> dict[str, MemberVersions]:
    """What each member that takes part says; Unavailable while one is silent."""
    etcd = tools.etcd(spec)
    return {m.name: etcd.maintenance(m.name).releases() for m in spec.peers}


def get_maintenance_client(spec: ClusterSpec, tools: Backends) -> Maintenance:
    """One that passes on to the others what it is told."""
    return tools.etcd(spec).maintenance(spec.voters[0].name)


def _not_yet(why: Text) -> NotYet:
    return NotYet(why=why, retry_in=POLL_SECONDS)


def _minor_version(written: str) -> str:
    """3.6 of 3.6.17; empty when there is none."""
    version = Version.parse(written)
    return f"{version.major}.{version.minor}" if version else ""
