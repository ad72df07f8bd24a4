"""Detect the members of process hosts that run without an instance in this home.

A panel that was restored into a new home has such members.
"""

from contextlib import suppress

from clusters.core.errors import BackendError, PanelError
from clusters.core.health.lost_data import find_data_volume
from clusters.core.observed import ObservedCluster, RunState
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.drivers.base import Driver, ProcessSearchDriver
from clusters.engine.health.cluster_id import exclude_foreign_reports
from clusters.engine.job import Job
from clusters.engine.probes import probe_members


def runs_in_other_home(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster, driver: Driver
) -> bool:
    """Return whether a member that answers the panel has its data in another home."""
    host = observed.hosts[member.host]
    instance = host.instances.get(spec.instance(member))
    is_own = instance is not None and instance.state == RunState.RUNNING
    if is_own or member.waits_to_join or not isinstance(driver, ProcessSearchDriver):
        return False
    with suppress(BackendError):  # the host is unusable
        if found := driver.find_process(spec.volume(member), member.client_port):
            return found.is_in_other_home and found.volume.holds_data is not False
        # It runs on the previous panel's machine, or its process is hidden.
        return find_data_volume(spec, member, observed) is None
    return False


def list_running_members(job: Job) -> list[str]:
    """Describe the cluster's process members that still run, by name and place.

    A process counts if it answers as the member, or if its volume has the cluster's
    labels: another panel may have a cluster with the same name and ports.
    """
    spec, drivers = job.spec, job.backends.drivers
    searched = [
        (member, driver)
        for member in spec.members
        if isinstance(driver := drivers[member.host], ProcessSearchDriver)
    ]
    answering = _find_answering(job) if searched else set()
    running = []
    for member, driver in searched:
        with suppress(BackendError):  # the delete has skipped an unusable host
            found = driver.find_process(spec.volume(member), member.client_port)
            if found and (member.name in answering or job.owns(found.volume)):
                running.append(f"{member.name} (pid {found.pid}, {found.folder})")
            elif member.name in answering:
                running.append(f"{member.name} ({spec.endpoint(member)})")
    return running


def _find_answering(job: Job) -> set[str]:
    with suppress(PanelError):  # the panel may be unable to decrypt its credentials
        reports = probe_members(job.spec, job.backends)
        own = exclude_foreign_reports(job.spec, reports)
        return {name for name, report in own.items() if report.reachable}
    return set()
