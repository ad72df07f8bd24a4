"""Tell a cluster that was stopped on request from one with an outage."""

from collections.abc import Sequence
from datetime import UTC, datetime

from django.db.models import Q

from clusters.core.cluster_finding import Finding
from clusters.core.health import stopped
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.health.summary import HealthSummary, MemberHealth
from clusters.core.observed import ObservedCluster
from clusters.core.plan.lifecycle import is_member_running
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, Text
from clusters.models import Cluster, Member, Operation
from clusters.models.operation import ACTIVE_STATES, OperationKind

_CHANGES = {
    OperationKind.STOP_CLUSTER.value: stopped.BEING_STOPPED,
    OperationKind.START_CLUSTER.value: stopped.BEING_STARTED,
}


def account_for_stop(
    summary: HealthSummary,
    spec: ClusterSpec,
    rows: Sequence[Member],
    members: Sequence[MemberHealth],
    observed: ObservedCluster,
    began_at: float,
) -> tuple[HealthSummary, list[Finding]]:
    """Return the summary and more warnings, for a check that began at that time."""
    if not spec.is_stopped:
        is_down = not any(member.serves for member in members)
        if is_down and (what := _describe_change(spec, began_at)):
            return HealthSummary(state=ClusterState.STOPPED, what=what), []
        return summary, []
    warnings = list(stopped.find_lost_members(members))
    if running := _find_running_members(spec, members, observed):
        # They may accept writes, and end before a check has seen those.
        saved = Cluster.objects.filter(name=spec.name).exclude(final_snapshot="")
        if any(member.serves for member in members) and not _is_stopping(
            spec, began_at
        ):
            saved.update(final_snapshot="")
        return stopped.with_running_members(summary, running), [running, *warnings]
    when, who = max((row.stopped_at, row.stopped_by) for row in rows if row.stopped_at)
    time = f"{when:%Y-%m-%d %H:%M}"
    return stopped.summarize_stopped(who, time, is_intact=not warnings), warnings


def _find_running_members(
    spec: ClusterSpec, members: Sequence[MemberHealth], observed: ObservedCluster
) -> Finding | None:
    answering = {m.name for m in members if m.status == MemberStatus.STARTED}
    own = {
        m.name for m in spec.peers if is_member_running(spec, m, observed.hosts[m.host])
    }
    running = [m for m in spec.peers if m.name in answering | own]
    if not running:
        return None
    if not own and all(observed.hosts[m.host].facts.usable for m in running):
        return stopped.runs_outside_warning(spec)
    return stopped.still_running_warning(spec.name, [m.name for m in running])


def _is_stopping(spec: ClusterSpec, began_at: float) -> bool:
    return _describe_change(spec, began_at) == stopped.BEING_STOPPED


def _describe_change(spec: ClusterSpec, began_at: float) -> Text:
    """Describe a stop or a start that was in progress during the check."""
    since = datetime.fromtimestamp(began_at, UTC)
    rows = Operation.objects.filter(
        Q(state__in=ACTIVE_STATES) | Q(finished_at__gt=since),
        cluster_name=spec.name,
        kind__in=_CHANGES,
    )
    for kind, has_begun in rows.values_list("kind", "touched")[:1]:
        if has_begun or kind == OperationKind.START_CLUSTER:
            return _CHANGES[kind]
    return NOTHING
