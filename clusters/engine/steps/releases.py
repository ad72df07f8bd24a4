"""Steps that lead a cluster from one release of etcd to another."""

from collections.abc import Mapping

from clusters.core.observed import Releases
from clusters.core.outcome import Done, NotYet, Outcome
from clusters.core.releases import Version
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say
from clusters.core.upgrades import LOWEST_GOAL
from clusters.engine.job import Job, Tools
from clusters.engine.steps.base import Handler
from clusters.etcd.maintenance import Maintenance

POLL_SECONDS = 0.5


class ReleaseHandler(Handler):
    """A step that asks all members for their releases."""

    def observe(self, job: Job) -> Mapping[str, Releases]:
        return told_releases(job.spec, job.backends)


class PrepareDowngrade(ReleaseHandler):
    """All members write what the older release can read; before that none may start."""

    def evaluate(self, job: Job, seen: Mapping[str, Releases]) -> Outcome | None:
        goal = _line(job.spec.version)
        waiting = [
            name
            for name, said in seen.items()
            if goal not in {_line(said.server), _line(said.storage)}
        ]
        if not waiting:
            text = say("all members are compatible with etcd {line}", line=goal)
            return Done(message=text)
        if "asked" not in job.scratch:
            return None
        return _later(
            say(
                "waiting for {names} to prepare the downgrade", names=", ".join(waiting)
            )
        )

    def apply(self, job: Job, seen: Mapping[str, Releases]) -> None:
        any_member(job.spec, job.backends).downgrade(_line(job.spec.version))
        job.scratch["asked"] = "yes"


class KeepVersion(ReleaseHandler):
    """The members work together as the release does, and so says the definition.

    A downgrade that etcd has not ended by then would hold them back at an upgrade.
    """

    def evaluate(self, job: Job, seen: Mapping[str, Releases]) -> Outcome | None:
        goal = _line(job.spec.version)
        works = all(_line(said.cluster) == goal for said in seen.values())
        if "cancelled" not in job.scratch and _may_hold_back(job.spec, works=works):
            return None
        if works:
            return Done(message=say("the cluster version is {line}", line=goal))
        return _later(say("the cluster version is not {line} yet", line=goal))

    def apply(self, job: Job, seen: Mapping[str, Releases]) -> None:
        any_member(job.spec, job.backends).cancel_downgrade()
        job.scratch["cancelled"] = "yes"


def _may_hold_back(spec: ClusterSpec, *, works: bool) -> bool:
    """Whether a downgrade may still be under way."""
    now, before = Version.parse(spec.version), Version.parse(spec.former_version)
    if now is None or (before is not None and before.major_minor > now.major_minor):
        return True
    return not works and now.major_minor > LOWEST_GOAL


def told_releases(spec: ClusterSpec, tools: Tools) -> dict[str, Releases]:
    """What each member that takes part says; Unavailable while one is silent."""
    etcd = tools.etcd(spec)
    return {m.name: etcd.maintenance(m.name).releases() for m in spec.peers}


def any_member(spec: ClusterSpec, tools: Tools) -> Maintenance:
    """One that passes on to the others what it is told."""
    return tools.etcd(spec).maintenance(spec.voters[0].name)


def _later(why: Text) -> NotYet:
    return NotYet(why=why, retry_in=POLL_SECONDS)


def _line(written: str) -> str:
    """3.6 of 3.6.17; empty when there is none."""
    version = Version.parse(written)
    return f"{version.major}.{version.minor}" if version else ""
