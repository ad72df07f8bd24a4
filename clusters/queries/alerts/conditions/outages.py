"""The rules that follow from health checks. They are evaluated up to every second."""

from collections.abc import Sequence
from dataclasses import replace

from clusters.core.alerts.conditions import Absence, AlertKey, Condition, list_names
from clusters.core.alerts.rules import RuleName
from clusters.core.health.issue import IssueCode
from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.health.stopped import IS_STOPPED
from clusters.core.text import NOTHING, Text, join_sentences, say, say_count
from clusters.models.observation import STALE_AFTER
from clusters.queries.advice.isolation import isolated
from clusters.queries.advice.space import judge_spaces, load_space_facts
from clusters.queries.alerts.conditions.context import (
    Context,
    cluster_condition,
    find_issues,
    is_out_of_space,
)
from clusters.queries.alerts.conditions.host_outages import HostOutages
from clusters.queries.alerts.conditions.next_steps import add_command, with_next_steps
from clusters.queries.alerts.conditions.observed import (
    ObservedCluster,
    Voter,
    load_clusters,
)
from clusters.queries.alerts.conditions.slow_disks import describe_slow_disk
from clusters.queries.alerts.conditions.space import describe_shortage
from clusters.queries.metrics.recent import recent_metrics

ISSUE_RULES = {
    IssueCode.SPLIT: RuleName.DATA_AT_RISK,
    IssueCode.CORRUPT: RuleName.WRITES_REFUSED,
    IssueCode.NO_SPACE: RuleName.WRITES_REFUSED,
    IssueCode.DIFFERS: RuleName.DATA_AT_RISK,
    IssueCode.DATA_REMOVED: RuleName.DATA_AT_RISK,
    IssueCode.DATA_RESET: RuleName.DATA_AT_RISK,
    IssueCode.OTHER_ID: RuleName.DATA_AT_RISK,
    IssueCode.FOREIGN_PROCESS: RuleName.DATA_AT_RISK,
    IssueCode.PARTITION: RuleName.NETWORK_PARTITION,
    IssueCode.FEWER_VOTERS: RuleName.FEWER_VOTERS,
}
_AVAILABILITY_RULES = (RuleName.NO_QUORUM, RuleName.CLUSTER_UNREACHABLE)
# Only a cluster that serves shows whether these problems still exist.
_SERVING_RULES = (RuleName.MEMBER_DOWN, *dict.fromkeys(ISSUE_RULES.values()))
# A repair ends these before it has added the members again.
_REPAIRED_RULES = (*_AVAILABILITY_RULES, RuleName.DATA_AT_RISK)
_CLUSTER_RULES = (*_AVAILABILITY_RULES, *_SERVING_RULES)
RULES = (*_CLUSTER_RULES, RuleName.HOST_DOWN)
_UNCHECKED = "unchecked"


def find_outages(context: Context) -> None:
    clusters = with_next_steps(context, load_clusters(context))
    hosts = HostOutages(context, clusters)
    hosts.report()
    context.slow_disks = _find_slow_disks(context, clusters)
    full = [one.row for one in clusters if is_out_of_space(one.row)]
    isolated(load_space_facts, full)  # at once
    unchecked = []
    for cluster in clusters:
        if cluster.is_busy or cluster.state == ClusterState.STOPPED:
            context.findings.mark(Absence.SUPPRESSED, cluster.scope, *_CLUSTER_RULES)
            _end_outage_if_stopped(context, cluster)
        elif not cluster.is_fresh:
            context.findings.mark(Absence.UNKNOWN, cluster.scope, *_CLUSTER_RULES)
            if not hosts.accounts_for_cluster(cluster):
                unchecked.append(cluster)
        else:
            _report_cluster(context, cluster, hosts)
    _report_unchecked(context, unchecked)


def _end_outage_if_stopped(context: Context, cluster: ObservedCluster) -> None:
    """End the alerts from before a stop. Data that was at risk still is."""
    is_stopped = cluster.state == ClusterState.STOPPED
    if not (is_stopped and all(voter.is_stopped for voter in cluster.voters)):
        return
    details = [(RuleName.MEMBER_DOWN, voter.name) for voter in cluster.voters]
    details += ((r, c) for c, r in ISSUE_RULES.items() if r != RuleName.DATA_AT_RISK)
    keys = [AlertKey(rule, cluster.scope) for rule in _AVAILABILITY_RULES]
    keys += (AlertKey(rule, f"{cluster.scope}/{detail}") for rule, detail in details)
    for key in keys:
        context.findings.end(key, IS_STOPPED)


def _report_cluster(
    context: Context, cluster: ObservedCluster, hosts: HostOutages
) -> None:
    if not cluster.is_serving:
        context.findings.mark(Absence.SUPPRESSED, cluster.scope, *_SERVING_RULES)
        _report_unavailable(context, cluster, hosts)
    _report_issues(context, cluster)
    _keep_repair_open(context, cluster)
    is_reported_as_a_whole = not cluster.is_serving and context.is_enabled(
        _availability_rule(cluster)
    )
    if not is_reported_as_a_whole:
        _report_members(context, cluster, hosts)


def _keep_repair_open(context: Context, cluster: ObservedCluster) -> None:
    """Keep an outage's alerts from resolving as if all were well, while voters lack."""
    rule, findings = RuleName.FEWER_VOTERS, context.findings
    if cluster.row.is_managed or not (cluster.is_serving and context.is_enabled(rule)):
        return
    if not cluster.facts.get("voters") and cluster.state == ClusterState.DEGRADED:
        findings.mark(Absence.SUPPRESSED, cluster.scope, rule)  # two clusters answer
    if IssueCode.FEWER_VOTERS not in (issues := find_issues(cluster.row)):
        return
    own = AlertKey(rule, f"{cluster.scope}/{IssueCode.FEWER_VOTERS}")
    if _hand_over(context, cluster, issues[IssueCode.FEWER_VOTERS][0]) and (
        found := findings.conditions.get(own)
    ):
        findings.conditions[own] = replace(found, hold_seconds=0)


def _hand_over(context: Context, cluster: ObservedCluster, cause: Text) -> bool:
    """Keep the alerts of removed members; return whether one of the whole has ended."""
    findings, has_ended = context.findings, False
    listed = {voter.name for voter in cluster.voters}
    for key in context.ongoing:
        scope, _, detail = key.key.partition("/")
        if scope != cluster.scope or findings.get(key) != Absence.CLEAR:
            continue
        if key.rule == RuleName.MEMBER_DOWN and detail not in listed:
            findings.mark(Absence.SUPPRESSED, key.key, RuleName.MEMBER_DOWN)
        elif key.rule in _REPAIRED_RULES:
            reason = say("The alert about too few voters reports it from now on.")
            findings.end(key, join_sentences(cause, reason))
            has_ended = True
    return has_ended


def _report_members(
    context: Context, cluster: ObservedCluster, hosts: HostOutages
) -> None:
    for voter in cluster.down:
        condition = _member_condition(cluster, voter)
        member = cluster.scope, voter.name
        is_explained = (
            hosts.accounts_for_member(voter)
            or _is_planned(cluster, voter)
            or _follows_from_issue(context, cluster, voter)
        )
        if member in context.slow_disks and not is_explained:
            context.stalled_members.add(member)
        if member in context.slow_disks or is_explained:
            context.findings.mark(Absence.SUPPRESSED, condition.key, condition.rule)
        else:
            advice = add_command(cluster, condition.next_step)
            context.findings.add(replace(condition, next_step=advice))


def _availability_rule(cluster: ObservedCluster) -> RuleName:
    has_no_quorum = cluster.state == ClusterState.NO_QUORUM
    return RuleName.NO_QUORUM if has_no_quorum else RuleName.CLUSTER_UNREACHABLE


def _report_unavailable(
    context: Context, cluster: ObservedCluster, hosts: HostOutages
) -> None:
    findings = context.findings
    if hosts.accounts_for_cluster(cluster) or _is_quorum_loss_planned(cluster):
        findings.mark(Absence.SUPPRESSED, cluster.scope, *_AVAILABILITY_RULES)
        return
    # A cluster that alternates between the two states advances both hold times.
    findings.mark(Absence.UNKNOWN, cluster.scope, *_AVAILABILITY_RULES)
    if hosts.awaits_check(cluster):
        return
    facts = cluster.facts
    stored = facts.get("what"), facts.get("why"), facts.get("do")
    what, why, do = map(Text.from_json, stored)
    slow = context.slow_disks
    disks = (slow.get((cluster.scope, v.name), NOTHING) for v in cluster.voters)
    advice = do or say("Check the hosts first, then the members' last log lines.")
    if stopped := [voter.name for voter in cluster.down if voter.is_stopped]:
        start = say(
            "Start {names}: the panel does not restart members that a user stopped.",
            names=list_names(stopped),
        )
        advice = join_sentences(start, advice)
    texts = (join_sentences(what, why, *disks), add_command(cluster, advice))
    condition = cluster_condition(_availability_rule(cluster), cluster.row, texts)
    silent = sum(not voter.answers for voter in cluster.down)
    findings.add(replace(_as_observed(condition, cluster), magnitude=silent))


def _is_quorum_loss_planned(cluster: ObservedCluster) -> bool:
    change = cluster.change
    if change is not None and change.has_side_effect(cluster.since):
        return True
    planned = [
        voter
        for voter in cluster.down
        if voter.is_stopped or (change and change.interrupts(voter.name, voter.since))
    ]
    return cluster.lacks_quorum_without(planned)


def _is_planned(cluster: ObservedCluster, voter: Voter) -> bool:
    change = cluster.change
    if change is None or voter.is_stopped:
        return voter.is_stopped
    return change.interrupts(voter.name, voter.since) or change.has_side_effect(
        voter.since
    )


def _follows_from_issue(
    context: Context, cluster: ObservedCluster, voter: Voter
) -> bool:
    """Return whether another rule reports the reason why a member is down."""
    issues = find_issues(cluster.row)
    is_cut_off = voter.answers and any(
        voter.name in link for link in cluster.facts.get("broken_links", ())
    )
    # In a managed cluster, the issue does not say whose port is taken.
    is_port_taken = voter.cause == IssueCode.FOREIGN_PROCESS or (
        cluster.row.is_managed and len(cluster.down) == 1
    )
    reasons = (
        (IssueCode.PARTITION, RuleName.NETWORK_PARTITION, is_cut_off),
        (IssueCode.FOREIGN_PROCESS, RuleName.DATA_AT_RISK, is_port_taken),
        (IssueCode.OTHER_ID, RuleName.DATA_AT_RISK, not cluster.row.is_managed),
        (IssueCode.SPLIT, RuleName.DATA_AT_RISK, True),
        (IssueCode.DEFINITION_OUTDATED, RuleName.NEEDS_ATTENTION, True),
    )
    return any(
        applies and code in issues and context.is_enabled(rule)
        for code, rule, applies in reasons
    )


def _member_condition(cluster: ObservedCluster, voter: Voter) -> Condition:
    why = Text.from_json(voter.facts.get("why"))
    cause = join_sentences(
        say(
            "{name} is not serving. {serving} of {size} members still serve.",
            name=voter.name,
            serving=sum(bool(one.facts.get("serves")) for one in cluster.voters),
            size=len(cluster.voters),
        ),
        why,
    )
    advice = (
        Text.from_json(voter.facts.get("advice"))
        or Text.from_json(cluster.facts.get("do"))
        or say("Check the member's last log lines.")
    )
    condition = cluster_condition(
        RuleName.MEMBER_DOWN,
        cluster.row,
        (cause, advice),
        tab="members",
        detail=voter.name,
    )
    return replace(
        _as_observed(condition, cluster),
        host_id=voter.host_id,
        magnitude=len(cluster.down),
    )


def _report_issues(context: Context, cluster: ObservedCluster) -> None:
    change, issues = cluster.change, find_issues(cluster.row)
    is_side_effect = change is not None and change.has_side_effect(cluster.since)
    for code, rule in ISSUE_RULES.items():
        if code not in issues:
            continue
        # A CORRUPT alarm covers differing data, and a lost quorum covers a partition.
        is_covered = (
            code == IssueCode.DIFFERS
            and IssueCode.CORRUPT in issues
            and context.is_enabled(RuleName.WRITES_REFUSED)
        ) or (code == IssueCode.PARTITION and not cluster.is_serving)
        texts, is_full = issues[code], code == IssueCode.NO_SPACE
        if is_full:
            texts = _describe_full(cluster, *texts)
        elif code == cluster.facts.get("code"):
            texts = texts[0], add_command(cluster, texts[1])
        condition = cluster_condition(
            rule, cluster.row, texts, detail=code, needs_analysis=is_full
        )
        if is_full:  # the alarm outlasts the cure
            size = (cluster.facts.get("space") or {}).get("size", 0)
            condition = replace(condition, magnitude=size)
        if is_covered or (is_side_effect and rule != RuleName.WRITES_REFUSED):
            context.findings.mark(Absence.SUPPRESSED, condition.key, rule)
        else:
            context.findings.add(_as_observed(condition, cluster))


def _describe_full(
    cluster: ObservedCluster, cause: Text, advice: Text
) -> tuple[Text, Text]:
    finding = dict(isolated(judge_spaces, [cluster.row])).get(cluster.row)
    if not cluster.down:
        return describe_shortage(finding) if finding else (cause, advice)
    advice = say(
        "Bring back {names} first: freeing space needs every member.",
        names=list_names(voter.name for voter in cluster.down),
    )
    return finding.text if finding else cause, add_command(cluster, advice)


def _as_observed(condition: Condition, cluster: ObservedCluster) -> Condition:
    """Add the check's time, and the host if the whole cluster is on one."""
    host_ids = {voter.host_id for voter in cluster.voters}
    return replace(
        condition,
        observed_at=cluster.seen_at.timestamp() if cluster.seen_at else None,
        host_id=host_ids.pop() if len(host_ids) == 1 else None,
    )


def _find_slow_disks(
    context: Context, clusters: Sequence[ObservedCluster]
) -> dict[tuple[str, str], Text]:
    """Describe the slow disks of running members that do not serve."""
    rule = context.rules[RuleName.SLOW_DISK]
    running = [
        (cluster.row.pk, voter.name)
        for cluster in clusters
        for voter in cluster.down
        if voter.answers
        or (voter.status == MemberStatus.UNREACHABLE and not voter.cause)
        # An external member has this cause also if it is too slow to answer.
        or (voter.cause == PANEL_CUT_OFF and not cluster.row.is_managed)
    ]
    if not (rule.is_enabled and running):
        return {}
    metrics = recent_metrics({pk for pk, _ in running})
    return {
        (str(pk), name): text
        for pk, name in running
        if pk in metrics
        and (text := describe_slow_disk(name, metrics[pk].members.get(name), rule))
    }


def _report_unchecked(context: Context, clusters: Sequence[ObservedCluster]) -> None:
    """Raise one alert for all clusters without a recent check: they share the cause."""
    rule = RuleName.CLUSTER_UNREACHABLE
    overdue = {
        cluster.scope: cluster.row.name
        for cluster in clusters
        if not (cluster.change and cluster.change.ended_at)
        and not context.is_fresh(cluster.row.created_at)
    }
    if not overdue:
        return
    if not context.clock.is_warm:
        context.findings.mark(Absence.UNKNOWN, _UNCHECKED, rule)
        return
    condition = Condition(
        rule=rule,
        key=_UNCHECKED,
        subject=list_names(overdue.values()),
        clusters=overdue,
        cause=say_count(
            len(overdue),
            "No worker has checked {names} for more than {seconds} s.",
            "No worker has checked {count} clusters for more than {seconds} s: "
            "{names}.",
            names=list_names(overdue.values()),
            seconds=int(STALE_AFTER.total_seconds()),
        ),
        next_step=say(
            "Check that all of the panel's workers are running, and look for errors in "
            "their logs. Until then, an outage raises no alert."
        ),
        path="/",
    )
    context.findings.add(condition)
