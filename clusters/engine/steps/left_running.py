"""Find the process members that a delete could not stop, as those of another home."""

from contextlib import suppress

from clusters.core.errors import BackendError, PanelError
from clusters.drivers.base import ProcessSearchDriver
from clusters.engine.health.cluster_id import get_expected_cluster_id
from clusters.engine.job import Job
from clusters.engine.probes import probe_members
from clusters.models import Cluster


def find_running_members(job: Job) -> dict[str, str]:
    """Return by name where the cluster's process members still run.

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
    running = {}
    for member, driver in searched:
        with suppress(BackendError):  # the delete has skipped an unusable host
            found = driver.find_process(spec.volume(member), member.client_port)
            if found and (member.name in answering or job.owns(found.volume)):
                running[member.name] = f"pid {found.pid}, {found.folder}"
            elif member.name in answering:
                running[member.name] = spec.endpoint(member)
    return running


def _find_answering(job: Job) -> set[str]:
    """Return the members whose port answers with the cluster's or the member's ID."""
    spec, cluster = job.spec, Cluster.objects.filter(name=job.spec.name).first()
    own_id = get_expected_cluster_id(cluster, spec) if cluster else 0
    with suppress(PanelError):  # the panel may be unable to decrypt its credentials
        reports = probe_members(spec, job.backends)
        return {
            member.name
            for member in spec.members
            if (report := reports.get(member.name)) and report.reachable
            if (report.cluster_id and report.cluster_id == own_id)
            or (report.member_id and report.member_id == spec.member_id(member))
        }
    return set()
