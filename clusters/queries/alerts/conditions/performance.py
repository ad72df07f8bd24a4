"""The rules that use members' metrics: slow disks, slow links and elections."""

import uuid
from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

from django.db.models import Q

from clusters.core.alerts.conditions import (
    Absence,
    AlertKey,
    Condition,
    join_first_sentences,
)
from clusters.core.alerts.rules import Rule, RuleName
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.metrics.recent import MemberMetrics
from clusters.core.text import NOTHING, Text, say, say_count
from clusters.models import Alert, Cluster, Host
from clusters.models.alert import AlertState
from clusters.queries.alerts.conditions.context import (
    Context,
    cluster_condition,
    find_issues,
    host_scope,
)
from clusters.queries.alerts.conditions.planned import find_last_disruptions
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.metrics.recent import ClusterMetrics, recent_metrics

RULES = (RuleName.SLOW_DISK, RuleName.SLOW_PEER_LINK, RuleName.FREQUENT_ELECTIONS)
_CAUSES_OF_ELECTIONS = (
    RuleName.SLOW_DISK,
    RuleName.NO_QUORUM,
    RuleName.MEMBER_DOWN,
    RuleName.HOST_DOWN,
    RuleName.NETWORK_PARTITION,
)
_MILLISECONDS = 1_000
_DISK_ADVICE = say(
    "Find what else uses the disk, or move the members to a faster one. etcd waits for "
    "the disk on every write, so requests time out and the leader changes."
)


class _SlowMember(NamedTuple):
    cluster: Cluster
    host: Host | None
    description: Text
    is_down: bool


def find_slowness(context: Context) -> None:
    metrics = recent_metrics()
    window = max((m.schedule.election_window for m in metrics.values()), default=0)
    disruptions = find_last_disruptions(
        context,
        [c.name for c in context.clusters if _exceeds_any(context, metrics.get(c.pk))],
        2 * timedelta(seconds=window),
    )
    reported = _find_reported_causes(context, timedelta(seconds=window))
    slow: dict[str, list[_SlowMember]] = defaultdict(list)
    for cluster in context.clusters:
        found, disrupted_at = metrics.get(cluster.pk), disruptions.get(cluster.pk)
        _mark_missing_metrics(context, cluster, found)
        if found is None:
            continue
        has_slow_disk = _collect_slow_disks(context, cluster, found, disrupted_at, slow)
        is_explained = (
            has_slow_disk
            or context.state_of(cluster) == ClusterState.NO_QUORUM
            or IssueCode.PARTITION in find_issues(cluster)
        )
        _report_link(context, cluster, found, disrupted_at, is_explained=is_explained)
        causes = (disrupted_at, reported.get(cluster.pk))
        _report_elections(
            context,
            cluster,
            found,
            max(filter(None, causes), default=None),
            is_explained=is_explained,
        )
    for key, members in slow.items():
        context.findings.add(_slow_disk_condition(context, key, members))


def _find_reported_causes(
    context: Context, window: timedelta
) -> dict[uuid.UUID, datetime]:
    """Return until when other alerts account for each cluster's elections."""
    recent = (context.now - window, context.now)
    rows = Alert.objects.filter(
        Q(state=AlertState.RESOLVED, resolved_at__range=recent)
        | Q(state=AlertState.FIRING, progress__episodes__gt=1)  # flapping
        | Q(state__in=(AlertState.PENDING, AlertState.FIRING), rule=RuleName.SLOW_DISK),
        rule__in=_CAUSES_OF_ELECTIONS,
    )
    ends = [
        (resolved_at or context.now, pk)
        for pk, resolved_at in rows.values_list("clusters", "resolved_at")
    ]
    return {pk: at for at, pk in sorted(ends, key=lambda end: end[0])}


def describe_slow_disk(name: str, metrics: MemberMetrics | None, rule: Rule) -> Text:
    """Describe a member's disk latency if it is over the threshold."""
    fsync = _in_milliseconds(metrics.fsync_p99 if metrics else None)
    commit = _in_milliseconds(metrics.commit_p99 if metrics else None)
    if fsync > rule.limit:
        return say(
            "The disk of {name} is slow: WAL fsync takes {value} ms at p99, over the "
            "limit of {limit} ms.",
            name=name,
            value=round(fsync),
            limit=f"{rule.limit:g}",
        )
    if commit > rule.limit / 2:
        return say(
            "The disk of {name} is slow: a backend commit takes {value} ms at p99, "
            "over the limit of {limit} ms.",
            name=name,
            value=round(commit),
            limit=f"{rule.limit / 2:g}",
        )
    return NOTHING


def _in_milliseconds(seconds: float | None) -> float:
    return (seconds or 0) * _MILLISECONDS


def _exceeds_any(context: Context, found: ClusterMetrics | None) -> bool:
    disk, link = (context.rules[name] for name in RULES[:2])
    return found is not None and any(
        metrics.leader_changes
        or describe_slow_disk(name, metrics, disk)
        or _in_milliseconds(metrics.peer_round_trip_p99) > link.limit
        for name, metrics in found.members.items()
    )


def _disks(cluster: Cluster) -> dict[str, tuple[str, Host | None]]:
    """Return the alert key and host by member name. Members of a host share one."""
    if cluster.is_managed:
        return {m.name: (host_scope(m.host_id), m.host) for m in cluster.members.all()}
    members = observed_facts(cluster).get("members", {}).values()
    return {m["name"]: (f"{cluster.pk}/{m['name']}", None) for m in members}


def _mark_missing_metrics(
    context: Context, cluster: Cluster, found: ClusterMetrics | None
) -> None:
    """Keep the alerts that a member without current metrics may have raised."""
    scope, disks = str(cluster.pk), _disks(cluster)
    current = set()
    if found is not None:
        current = {name for name, one in found.members.items() if one.is_current}
        current -= found.problems.keys()
    for name in disks.keys() - current - _stopped_members(cluster):
        key = AlertKey(RuleName.SLOW_DISK, disks[name][0])
        if cluster.name in context.ongoing.get(key, ()):
            context.findings.mark(Absence.NO_DATA, key.key, RuleName.SLOW_DISK)
    if not current:
        context.findings.mark(Absence.NO_DATA, scope, *RULES)


def _stopped_members(cluster: Cluster) -> set[str]:
    return {member.name for member in cluster.members.all() if member.stopped_at}


def _is_after_disruption(
    context: Context, found: ClusterMetrics, disrupted_at: datetime | None
) -> bool:
    """Return whether the latencies still include those of an operation."""
    window = found.schedule.latency_window + 2 * found.schedule.interval
    return context.is_within(disrupted_at, timedelta(seconds=window))


def _collect_slow_disks(
    context: Context,
    cluster: Cluster,
    found: ClusterMetrics,
    disrupted_at: datetime | None,
    slow: dict[str, list[_SlowMember]],
) -> bool:
    """Add the cluster's slow members to `slow`, and return whether it has any."""
    rule, has_any = context.rules[RuleName.SLOW_DISK], False
    is_planned = _is_after_disruption(context, found, disrupted_at)
    for name, (key, host) in _disks(cluster).items() if rule.is_enabled else ():
        label = f"{cluster.name}/{name}"
        if not (text := describe_slow_disk(label, found.members.get(name), rule)):
            continue
        has_any = True
        if is_planned:
            context.findings.mark(Absence.UNKNOWN, key, rule.name)
        else:
            slow[key].append(_SlowMember(cluster, host, text, _has_outage(cluster)))
    return has_any


def _has_outage(cluster: Cluster) -> bool:
    facts = observed_facts(cluster)
    serving = facts.get("serving")
    expected = cluster.size - facts.get("unchecked", 0) - len(_stopped_members(cluster))
    return serving is not None and serving < expected


def _slow_disk_condition(
    context: Context, key: str, members: Sequence[_SlowMember]
) -> Condition:
    first, rules = members[0], context.rules
    holds = [rules[RuleName.SLOW_DISK].hold_seconds]
    if any(member.is_down for member in members):  # it replaces member_down
        holds.append(rules[RuleName.MEMBER_DOWN].hold_seconds)
    return Condition(
        rule=RuleName.SLOW_DISK,
        key=key,
        subject=first.host.name if first.host else first.cluster.name,
        clusters={str(m.cluster.pk): m.cluster.name for m in members},
        host_id=first.host.pk if first.host else None,
        cause=join_first_sentences(member.description for member in members),
        next_step=_DISK_ADVICE,
        path=f"/clusters/{first.cluster.name}/metrics/",
        hold_seconds=min(holds),
    )


def _report_link(
    context: Context,
    cluster: Cluster,
    found: ClusterMetrics,
    disrupted_at: datetime | None,
    *,
    is_explained: bool,
) -> None:
    if (link := _link_condition(context, cluster, found.members)) is None:
        return
    if _is_after_disruption(context, found, disrupted_at):
        context.findings.mark(Absence.UNKNOWN, link.key, link.rule)
    elif is_explained:
        context.findings.mark(Absence.SUPPRESSED, link.key, link.rule)
    else:
        context.findings.add(link)


def _link_condition(
    context: Context, cluster: Cluster, members: Mapping[str, MemberMetrics]
) -> Condition | None:
    rule = context.rules[RuleName.SLOW_PEER_LINK]
    times = {n: _in_milliseconds(m.peer_round_trip_p99) for n, m in members.items()}
    name = max(times, key=times.__getitem__, default="")
    if not name or times[name] <= rule.limit:
        return None
    cause = say(
        "A round trip from {name} to {peer} takes {value} ms at p99, over the limit of "
        "{limit} ms.",
        name=name,
        peer=members[name].slowest_peer,
        value=round(times[name]),
        limit=f"{rule.limit:g}",
    )
    advice = say(
        "Check the network between the two members, and the CPU load of their machines."
    )
    return cluster_condition(rule.name, cluster, (cause, advice), tab="metrics")


def _report_elections(
    context: Context,
    cluster: Cluster,
    found: ClusterMetrics,
    explained_until: datetime | None,
    *,
    is_explained: bool,
) -> None:
    """Count only the leader changes that came after their last known cause."""
    rule = context.rules[RuleName.FREQUENT_ELECTIONS]
    if _count_elections(found, 0) < rule.limit:
        return
    count = _count_elections(
        found, explained_until.timestamp() if explained_until else 0
    )
    if is_explained or count < rule.limit:
        context.findings.mark(Absence.SUPPRESSED, str(cluster.pk), rule.name)
        return
    cause = say_count(
        count,
        "The leader changed {count} time in the last {minutes} minutes.",
        "The leader changed {count} times in the last {minutes} minutes.",
        minutes=f"{found.schedule.election_window / 60:g}",
    )
    advice = say(
        "Look for members that restart, a saturated CPU and packet loss. If the "
        "network is slow by design, raise heartbeat_interval and election_timeout."
    )
    condition = cluster_condition(rule.name, cluster, (cause, advice), tab="metrics")
    context.findings.add(condition)


def _count_elections(found: ClusterMetrics, begins: float) -> int:
    counts = (
        sum(one.number for one in metrics.leader_changes if one.after >= begins)
        for metrics in found.members.values()
    )
    return max(counts, default=0)
