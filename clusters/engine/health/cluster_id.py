"""Check member reports against the cluster ID, to detect foreign processes.

The ID is stored when it is first reported, or when a user accepts it.
"""

from collections.abc import Mapping
from dataclasses import replace

from clusters.core.etcd.ids import as_hex
from clusters.core.etcd.topology import quorum
from clusters.core.health.cluster_id_check import (
    CheckedReports,
    check_cluster_ids,
    is_own_report,
)
from clusters.core.observed import (
    NO_ANSWER,
    MemberReport,
    ObservedCluster,
    PortHolder,
    RunState,
)
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.models import Cluster, Observation
from clusters.models.operation import ACTIVE_STATES, IS_DRILL


def get_expected_cluster_id(cluster: Cluster, spec: ClusterSpec) -> int:
    """Return the stored ID, or the predicted one if none is stored."""
    return int(cluster.etcd_id, 16) if cluster.etcd_id else spec.predicted_cluster_id()


def verify_reports(
    cluster: Cluster,
    spec: ClusterSpec,
    observed: ObservedCluster,
    reports: Mapping[str, MemberReport],
) -> CheckedReports:
    """Return the members' reports without answers from foreign processes."""
    own_ids = {get_expected_cluster_id(cluster, spec)} - {0}
    occupied = _find_occupied_ports(spec, observed, reports)
    if occupied and not _has_active_operation(cluster):
        reports = {**reports, **occupied}
    verified = check_cluster_ids(spec, own_ids, reports, running=())
    if any(
        report.port_holder == PortHolder.ETCD for report in verified.reports.values()
    ):
        return check_cluster_ids(
            spec, own_ids, reports, _find_continuously_running(cluster, spec, observed)
        )
    if not cluster.etcd_id:
        _store_cluster_id(cluster, spec, verified)
    return verified


def is_member_serving(
    spec: ClusterSpec, member: MemberSpec, report: MemberReport
) -> bool:
    """Return whether reads on the member's port are served by that member."""
    if not report.serves:
        return False
    cluster = Cluster.objects.filter(name=spec.name).first()
    if cluster is None:
        return is_own_report(spec, member, {spec.predicted_cluster_id()} - {0}, report)
    return is_own_report(spec, member, _get_own_ids(cluster, spec), report)


def exclude_foreign_reports(
    spec: ClusterSpec, reports: Mapping[str, MemberReport]
) -> Mapping[str, MemberReport]:
    """Return the reports, marking members of other clusters as unresponsive."""
    cluster = Cluster.objects.filter(name=spec.name).first()
    own_ids = _get_own_ids(cluster, spec) if cluster else set()
    return check_cluster_ids(spec, own_ids, reports, running=()).reports


def _get_own_ids(cluster: Cluster, spec: ClusterSpec) -> set[int]:
    """Return the cluster's IDs; none until a member has answered since an adoption."""
    unidentified = cluster.adopted.get("unidentified", ())
    if unidentified and all(
        spec.volume(member) in unidentified for member in spec.peers
    ):
        return set()
    expected = get_expected_cluster_id(cluster, spec)
    return {expected, get_unexpected_cluster_id(cluster)} - {0}


def get_unexpected_cluster_id(cluster: Cluster) -> int:
    """Return the different ID that all members last reported, or 0."""
    observation = Observation.objects.filter(cluster=cluster).first()
    return (
        int(observation.cluster_facts.get("found_id") or "0", 16) if observation else 0
    )


def _find_occupied_ports(
    spec: ClusterSpec, observed: ObservedCluster, reports: Mapping[str, MemberReport]
) -> dict[str, MemberReport]:
    """Return reports for stopped members whose ports still accept connections.

    Members that are reached by name have no address once stopped, and resolving one can
    take as long as a timeout.
    """
    return {
        member.name: replace(report, port_holder=PortHolder.SILENT)
        for member in spec.peers
        for report in [reports[member.name]]
        for instance in [
            observed.hosts[member.host].instances.get(spec.instance(member))
        ]
        if instance is not None
        and instance.state == RunState.EXITED
        and report.error == NO_ANSWER
        and report.endpoint == spec.endpoint(member)
    }


def _has_active_operation(cluster: Cluster) -> bool:
    """Return whether an operation may have started members since the host check."""
    return cluster.operations.filter(~IS_DRILL, state__in=ACTIVE_STATES).exists()


def _find_continuously_running(
    cluster: Cluster, spec: ClusterSpec, observed: ObservedCluster
) -> frozenset[str]:
    """Return the members that have kept running since the last observation.

    Their answers are their own, because a member whose port is taken exits at once.
    """
    observations = Observation.objects.filter(member__cluster=cluster)
    before = dict(observations.values_list("member__name", "facts__started_at"))
    return frozenset(
        member.name
        for member in spec.peers
        for instance in [
            observed.hosts[member.host].instances.get(spec.instance(member))
        ]
        if instance is not None
        and instance.state == RunState.RUNNING
        and instance.started_at == before.get(member.name)
    )


def _store_cluster_id(
    cluster: Cluster, spec: ClusterSpec, verified: CheckedReports
) -> None:
    ids = [report.cluster_id for report in verified.reports.values() if report.serves]
    if len(ids) < quorum(spec.size) or len(set(ids)) > 1 or not ids[0]:
        return
    cluster.etcd_id = as_hex(ids[0])
    Cluster.objects.filter(pk=cluster.pk, etcd_id="").update(etcd_id=cluster.etcd_id)
