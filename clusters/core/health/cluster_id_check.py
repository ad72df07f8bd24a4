"""Check that the responses on the members' ports come from this cluster."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from clusters.core.etcd.topology import quorum
from clusters.core.observed import MemberReport, PortHolder
from clusters.core.spec import ClusterSpec, MemberSpec


@dataclass(frozen=True, kw_only=True, slots=True)
class CheckedReports:
    """Member reports in which responses from a foreign etcd count as unreachable.

    `found_id` is a different cluster ID that all responding members report, as after a
    manual restore; otherwise 0.
    """

    reports: Mapping[str, MemberReport]
    found_id: int = 0


def check_cluster_ids(
    spec: ClusterSpec,
    known_ids: Collection[int],
    reports: Mapping[str, MemberReport],
    running: Collection[str],
) -> CheckedReports:
    """Separate this cluster's responses from those of other clusters.

    `known_ids` are the cluster's IDs, empty if none is known yet. If a majority of the
    `running` members report the same other ID and none reports a known one, this is the
    same cluster with replaced data, not a foreign one.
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
    """Return whether a report comes from this cluster.

    If it has no cluster ID, the predicted member ID decides.
    """
    if not known_ids or not report.reachable:
        return True
    if report.cluster_id:
        return report.cluster_id in known_ids
    if not report.member_id or spec.predicted_cluster_id() not in known_ids:
        return True
    return report.member_id == spec.member_id(member)


def _foreign_etcd_report(report: MemberReport) -> MemberReport:
    """Return the report for a member whose port is held by another etcd."""
    return MemberReport(
        endpoint=report.endpoint,
        reachable=False,
        error="another etcd",
        cluster_id=report.cluster_id,
        port_holder=PortHolder.ETCD,
    )


def _deduplicate(reports: Mapping[str, MemberReport]) -> Mapping[str, MemberReport]:
    """Count a member only once if it also answers on another member's port."""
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
        **{name: _foreign_etcd_report(report) for name, report in duplicates.items()},
    }
