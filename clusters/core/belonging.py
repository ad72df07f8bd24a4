"""Whether the answers at the members' ports come from this cluster or from another."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from clusters.core.observed import MemberReport, PortHolder
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.topology import quorum


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckedReports:
    """The reports of one cluster's members, without the answers of strangers at their
    ports.

    `found_id` is the ID of another cluster that all of them report, as after a manual
    restore; 0 when there is none.
    """

    reports: Mapping[str, MemberReport]
    found_id: int = 0


def check_cluster_ids(
    spec: ClusterSpec,
    known_ids: Collection[int],
    reports: Mapping[str, MemberReport],
    running: Collection[str],
) -> CheckedReports:
    """Separate the answers of this cluster from those of others.

    `known_ids` are the known IDs of the cluster; empty when none is known yet. When a
    majority of the `running` members report one other ID and no member reports an own
    one, it is this cluster with replaced data, not a stranger.
    """
    answering = {name: report for name, report in reports.items() if report.reachable}
    others = {
        n
        for n in answering
        if not is_own_report(spec, spec.member(n), known_ids, reports[n])
    }
    ids = {reports[name].cluster_id for name in others}
    has_new_id = others == answering.keys() <= set(running) and len(ids) == 1
    if has_new_id and len(others) >= quorum(spec.size):
        return CheckedReports(reports=reports, found_id=ids.pop())
    checked = {
        n: _foreign_etcd_report(r) if n in others else r for n, r in reports.items()
    }
    return CheckedReports(reports=_deduplicate(checked))


def is_own_report(
    spec: ClusterSpec,
    member: MemberSpec,
    known_ids: Collection[int],
    report: MemberReport,
) -> bool:
    """Whether an answer comes from this cluster.

    Without a cluster ID in the answer, the predicted ID of the member decides.
    """
    if not known_ids or not report.reachable:
        return True
    if report.cluster_id:
        return report.cluster_id in known_ids
    if not report.member_id or spec.predicted_cluster_id() not in known_ids:
        return True
    return report.member_id == spec.member_id(member)


def _foreign_etcd_report(report: MemberReport) -> MemberReport:
    """The report of a member whose port another etcd holds."""
    return MemberReport(
        endpoint=report.endpoint,
        reachable=False,
        error="another etcd",
        cluster_id=report.cluster_id,
        port_holder=PortHolder.ETCD,
    )


def _deduplicate(reports: Mapping[str, MemberReport]) -> Mapping[str, MemberReport]:
    """Count a member once that also answers at the port of another."""
    by_id: dict[int, list[str]] = {}
    for name, report in reports.items():
        if report.reachable and report.member_id:
            by_id.setdefault(report.member_id, []).append(name)
    duplicates: dict[str, MemberReport] = {}
    for identity, names in by_id.items():
        listed = {m.name for n in names for m in reports[n].members if m.id == identity}
        itself = next((name for name in names if name in listed), names[0])
        duplicates |= {name: reports[name] for name in names if name != itself}
    return {
        **reports,
        **{name: _foreign_etcd_report(said) for name, said in duplicates.items()},
    }
