"""Steps for v2 proxies: the members beyond the cluster's size."""

from clusters.core.observed import ObservedInstance, RunState
from clusters.core.outcome import Done, Failed, NotYet, Outcome
from clusters.core.text import say
from clusters.engine.job import Job
from clusters.engine.steps.members import StartMember, exit_failure

POLL_SECONDS = 0.05
PROBE_SECONDS = 1.0


class StartProxy(StartMember):
    """Start a proxy after the other members have formed the cluster."""


class AwaitProxy(StartMember):
    """Wait until the instance responds as a proxy, not as a member."""

    def evaluate(self, job: Job, observed: ObservedInstance | None) -> Outcome | None:
        if observed is not None and observed.state == RunState.EXITED:
            return exit_failure(job, job.instance, observed)
        match job.etcd.probe_proxy(job.member.name, PROBE_SECONDS):
            case True:
                return Done(message=say("{name} is a proxy", name=job.member.name))
            case False:
                return Failed(
                    code="proxy_is_member",
                    why=say(
                        "{name} started as a member instead of a proxy.",
                        name=job.member.name,
                    ),
                    advice=say("Choose a larger size, or no extra members."),
                )
            case _:
                reason = say("{name} does not answer yet", name=job.member.name)
                return NotYet(why=reason, retry_in=POLL_SECONDS)
