"""Start the members that a signal or a reboot stopped during an operation.

The sweep repairs nothing while an operation runs, and new instances get their restart
policy only near its end.
"""

from collections.abc import Iterable

from clusters.core.observed import ObservedInstance, RunState
from clusters.core.spec import MemberSpec
from clusters.engine.job import Job

_ETCD_ERRORS = range(1, 126)


def find_exited(
    job: Job, members: Iterable[MemberSpec]
) -> tuple[ObservedInstance, ...]:
    drivers = job.backends.drivers
    found = (drivers[m.host].find_instance(job.spec.instance(m)) for m in members)
    return tuple(one for one in found if one and one.state == RunState.EXITED)


def should_restart(job: Job, ended: ObservedInstance) -> bool:
    """Return whether the member has data, did not fail, and was not restarted yet."""
    was_stopped = ended.exit_code not in _ETCD_ERRORS
    return (
        job.formed and job.owns(ended) and was_stopped and ended.name not in job.scratch
    )


def restart(job: Job, instances: Iterable[ObservedInstance]) -> None:
    for ended in instances:
        host = job.spec.member(ended.member).host
        job.backends.drivers[host].start_instance(ended.id)
        job.scratch[ended.name] = "restarted"
