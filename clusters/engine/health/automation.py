"""Automatic operations: replace lost members, free space, remove old data."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from django.db import IntegrityError, transaction
from django.db.models import Q
from django.db.models.functions import Now
from django.utils import timezone

from clusters.core.errors import ConflictError
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import MemberStatus
from clusters.core.members.replacement import replace_problems
from clusters.core.members.validation import ObservedMembers, get_restart_order
from clusters.core.spec import ClusterSpec, OldData
from clusters.core.text import say
from clusters.engine.hosts import left_behind
from clusters.models import (
    Cluster,
    Event,
    Host,
    MaintenanceWindow,
    Observation,
    Operation,
)
from clusters.models.backups.clock_guard import may_delete_by_age
from clusters.models.clusters.formation import has_formed
from clusters.models.event import LogLine
from clusters.models.operation import (
    ACTIVE_STATES,
    IS_DRILL,
    READ_ONLY_KINDS,
    OperationKind,
    Via,
)

REPLACE_COOLDOWN = timedelta(hours=1)
CLEAN_UP_COOLDOWN = timedelta(hours=1)


def start_automatic_operation(
    cluster: Cluster,
    kind: OperationKind,
    request: Mapping[str, Any],
    *lines: LogLine,
    **fields: Any,
) -> bool:
    """Start an operation; return False if repair is paused or another is active."""
    try:
        with transaction.atomic():
            if _is_repair_paused(cluster):
                return False
            operation = Operation.open_for(
                cluster, kind, request, actor_name="etcdpanel", via=Via.PANEL, **fields
            )
            Event.first(operation, *lines)
    except IntegrityError:  # another operation is active
        _cancel_automatic_snapshot(cluster)
        return False
    except ConflictError:  # the panel may not make changes
        return False
    return True


def _cancel_automatic_snapshot(cluster: Cluster) -> None:
    """Cancel a drill, or an automatic snapshot or verification, for a repair."""
    running = Operation.objects.filter(
        Q(via=Via.PANEL) | IS_DRILL,
        cluster=cluster,
        kind__in=READ_ONLY_KINDS,
        state__in=ACTIVE_STATES,
        cancel_requested_at=None,
    )
    running.update(
        cancel_requested_at=Now(), cancel_actor="etcdpanel", next_run_at=Now()
    )


def replace_lost_member(cluster: Cluster, spec: ClusterSpec) -> bool:
    """Replace a member that has been lost for `replace_after` minutes, if set.

    Never replaces a merely unresponsive member, or any while the rest lack a quorum or
    have different data: the new member would copy the leader's.
    """
    if cluster.replace_after is None or not has_formed(cluster):
        return False
    if _started_recently(cluster, OperationKind.REPLACE, REPLACE_COOLDOWN):
        return False
    observations = Observation.objects.filter(member__cluster=cluster).select_related(
        "member"
    )
    waited = timedelta(minutes=cluster.replace_after)
    lost = observations.filter(
        status=MemberStatus.LOST, since__lte=Now() - waited, member__counts=True
    )
    lost = lost.filter(member__name__in=[member.name for member in spec.members])
    row = lost.order_by("member__ordinal").first()
    if row is None or row.member is None or _has_different_data(cluster):
        return False
    name = row.member.name
    serving = {
        observation.member.name
        for observation in observations
        if observation.member and observation.member_facts.get("serves")
    }
    if any(replace_problems(spec, spec.member(name), serving, is_lost=True)):
        return False
    text = say("{name} has been lost for too long.", name=name)
    request = {"name": cluster.name, "member": name, "accept": []}
    line = LogLine(code="replacement_needed", text=text)
    return start_automatic_operation(cluster, OperationKind.REPLACE, request, line)


def _has_different_data(cluster: Cluster) -> bool:
    rows = Observation.objects.filter(cluster=cluster).values_list("facts", flat=True)
    issues = (one for facts in rows for one in (facts, *facts.get("notes", ())))
    return any(issue.get("code") == IssueCode.DIFFERS for issue in issues)


def free_space_if_due(cluster: Cluster, spec: ClusterSpec) -> bool:
    """Free database space every `free_space_days`, if set and all members serve.

    It waits for the maintenance window. A manual run restarts the interval. While the
    members' data differ, their history is kept for the comparison.
    """
    days = cluster.free_space_days
    if days is None or cluster.created_at > timezone.now() - timedelta(days=days):
        return False
    if _started_recently(cluster, OperationKind.FREE_SPACE, timedelta(days=days)):
        return False
    if MaintenanceWindow.find_next_opening(cluster.pk) or _has_different_data(cluster):
        return False
    observations = Observation.objects.filter(member__cluster=cluster).select_related(
        "member"
    )
    facts = {
        observation.member.name: observation.member_facts
        for observation in observations
        if observation.member
    }
    serving = [m.name for m in spec.peers if facts.get(m.name, {}).get("serves")]
    if len(serving) < len(spec.peers):
        return False
    leader = next((name for name in serving if facts[name].get("is_leader")), "")
    members = get_restart_order(
        spec, ObservedMembers(running=frozenset(serving), leader=leader)
    )
    text = say(
        "Compaction and defragmentation are scheduled every {days} days.", days=days
    )
    line = LogLine(code="free_space_due", text=text)
    return start_automatic_operation(
        cluster, OperationKind.FREE_SPACE, {"members": members}, line
    )


def remove_old_data(cluster: Cluster, spec: ClusterSpec) -> bool:
    """Remove old member volumes after their retention period.

    Unreachable hosts are handled once they are back. A volume that may hold writes that
    the panel never saw stays until a user removes it.
    """
    now = timezone.now()
    due = [
        data
        for data in spec.old_data
        if data.since
        and now - datetime.fromisoformat(data.since) > timedelta(days=data.days)
    ]
    old = [data.volume for data in due if _may_remove(spec, data)]
    if not (old and may_delete_by_age()):
        return False
    if _started_recently(cluster, OperationKind.CLEAN_UP, CLEAN_UP_COOLDOWN):
        return False
    text = say(
        "The retention period of old data has ended: {names}", names=", ".join(old)
    )
    if snapshots := left_behind.get_saved_snapshots(old):
        text = say(
            "The retention period of old data has ended: {names}. The writes that the "
            "recovery lost stay in these snapshots: {snapshots}",
            names=", ".join(old),
            snapshots=", ".join(snapshots),
        )
    line = LogLine(code="clean_up_needed", text=text)
    return start_automatic_operation(
        cluster, OperationKind.CLEAN_UP, {"volumes": old}, line
    )


def _may_remove(spec: ClusterSpec, data: OldData) -> bool:
    host = Host.objects.filter(name=data.host).first()
    if host is None:  # only the record is left to remove
        return True
    if Observation.objects.filter(host=host).exclude(status="usable").exists():
        return False
    return not left_behind.may_hold_unknown_writes(spec.name, data.host, data.volume)


def _started_recently(
    cluster: Cluster, kind: OperationKind, cooldown: timedelta
) -> bool:
    """Return whether such an operation began within the cooldown period."""
    earlier = Operation.objects.filter(cluster=cluster, kind=kind)
    return earlier.filter(created_at__gt=Now() - cooldown).exists()


def _is_repair_paused(cluster: Cluster) -> bool:
    """Return whether automatic repair was paused since the observation began."""
    rows = Cluster.objects.select_for_update().filter(pk=cluster.pk)
    return any(row.is_repair_paused for row in rows)
