"""The rules about space: the database's quota and the hosts' disks."""

import math
import uuid
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta

from django.db.models import Min

from clusters.core.alerts.conditions import Absence, Condition, join_sentences
from clusters.core.alerts.rules import RuleName, Severity
from clusters.core.health.analysis_advice import suggest_analysis
from clusters.core.health.forecast import MIN_SAMPLES, PERIODS, forecast_growth
from clusters.core.health.issue import IssueCode
from clusters.core.health.space import DAY, Sample, SpaceUsage
from clusters.core.quantities import format_in_unit, get_unit_name
from clusters.core.text import Text, say
from clusters.models import Cluster, Host, SpaceSample
from clusters.queries.alerts.conditions.context import (
    Context,
    analysis_tab,
    cluster_condition,
    find_issues,
    host_scope,
    is_out_of_space,
)
from clusters.queries.alerts.conditions.planned import find_space_cures
from clusters.queries.cluster_rows import observed_facts

_QUOTA_RULES = (RuleName.QUOTA_NEARLY_FULL, RuleName.QUOTA_FILLING_FAST)
RULES = (*_QUOTA_RULES, RuleName.HOST_DISK_NEARLY_FULL)
CRITICAL_QUOTA_PERCENT = 95
CRITICAL_DISK_PERCENT = 98
_SHORTEST_TREND_SECONDS = (MIN_SAMPLES - 1) * DAY.every
_MIN_HISTORY_SECONDS = 4 * 3_600
# A sudden rise leaves no time to wait: 20 s instead of the default 10 minutes.
_SUDDEN_HOLD_DIVISOR = 30
_QUOTA_ADVICE = say(
    "Compact old revisions and defragment the members, or raise the quota. At the "
    "quota, etcd refuses writes."
)


def find_space_shortages(context: Context) -> None:
    if not context.clusters:
        return
    usage, curing = {}, find_space_cures(context)
    for cluster in context.clusters:
        scope, stored = str(cluster.pk), observed_facts(cluster).get("space")
        is_serving = observed_facts(cluster).get("serving") != 0
        if cluster.name in curing or (
            is_out_of_space(cluster) and context.is_enabled(RuleName.WRITES_REFUSED)
        ):
            context.findings.mark(Absence.SUPPRESSED, scope, *_QUOTA_RULES)
        elif not (
            stored and is_serving and context.is_fresh(cluster.observation.seen_at)
        ):
            context.findings.mark(Absence.UNKNOWN, scope, *_QUOTA_RULES)
        elif stored["quota"]:
            usage[cluster] = SpaceUsage(**stored)
            _report_quota(context, cluster, usage[cluster])
        elif not observed_facts(cluster).get("is_quota_known", True):
            context.findings.mark(Absence.NO_DATA, scope, *_QUOTA_RULES)
    if usage and context.is_enabled(RuleName.QUOTA_FILLING_FAST):
        _report_growth(context, usage)
    _report_disks(context)


def _describe_usage(space: SpaceUsage) -> Text:
    quota = space.quota or space.size
    return say(
        "The database has {used} of {quota} {unit} ({percent} %), of which {free} "
        "{unit} can be reclaimed.",
        used=format_in_unit(space.size, quota),
        quota=format_in_unit(quota, quota),
        free=format_in_unit(max(space.size - space.in_use, 0), quota),
        unit=get_unit_name(quota),
        percent=100 * space.size // quota,
    )


def _report_quota(context: Context, cluster: Cluster, space: SpaceUsage) -> None:
    rule = context.rules[RuleName.QUOTA_NEARLY_FULL]
    percent = 100 * space.size / (space.quota or space.size)
    if percent < rule.limit:
        return
    issues = find_issues(cluster)
    issue = issues.get(IssueCode.QUOTA_EXCEEDED) or issues.get(IssueCode.QUOTA_NEAR)
    texts = (_describe_usage(space), issue[1] if issue else _QUOTA_ADVICE)
    condition = cluster_condition(
        rule.name, cluster, texts, tab=analysis_tab(cluster), needs_analysis=True
    )
    if percent >= CRITICAL_QUOTA_PERCENT:
        condition = replace(condition, severity=Severity.CRITICAL)
    context.findings.add(condition)


def _report_growth(context: Context, usage: Mapping[Cluster, SpaceUsage]) -> None:
    rule = context.rules[RuleName.QUOTA_FILLING_FAST]
    horizon = timedelta(hours=rule.limit).total_seconds()
    samples = _load_samples(context, usage, horizon)
    for cluster, space in usage.items():
        day = samples.get(cluster.pk, ())
        found = forecast_growth(observed_facts(cluster), context.now.timestamp(), day)
        if found is None or found.seconds > horizon:
            continue
        outlook = say(
            "At its current growth, it reaches the quota in about {minutes} min.",
            minutes=max(round(found.seconds / 60), 1),
        )
        texts = (
            join_sentences(
                _describe_usage(space), outlook, found.caveat(cluster.options)
            ),
            join_sentences(suggest_analysis(cluster.name), _QUOTA_ADVICE),
        )
        condition = cluster_condition(
            rule.name, cluster, texts, tab=analysis_tab(cluster), needs_analysis=True
        )
        if found.is_sudden:
            # Only a later check shows that the growth goes on.
            hold = math.ceil(rule.hold_seconds / _SUDDEN_HOLD_DIVISOR)
            condition = replace(condition, hold_seconds=hold, observed_at=found.at)
        context.findings.add(condition)


def _load_samples(
    context: Context, usage: Mapping[Cluster, SpaceUsage], horizon: float
) -> dict[uuid.UUID, list[Sample]]:
    """Load the samples of the few clusters that have grown enough to matter."""
    needed = max(horizon, _MIN_HISTORY_SECONDS)
    longest = next((seconds for seconds in PERIODS if seconds >= needed), PERIODS[-1])
    period = (context.now - timedelta(seconds=longest), context.now)
    rows = SpaceSample.objects.filter(every=DAY.every, at__range=period)
    own = rows.filter(cluster__in=[cluster.pk for cluster in usage]).order_by()
    smallest = dict(own.values_list("cluster").annotate(Min("size")))
    growing = [
        cluster.pk
        for cluster, space in usage.items()
        if (growth := space.size - smallest.get(cluster.pk, space.size)) > 0
        and growth * horizon / _SHORTEST_TREND_SECONDS
        >= (space.quota or 0) - space.size
    ]
    if not growing:
        return {}
    columns = rows.filter(cluster__in=growing).values_list(
        "cluster", "at", "size", "in_use"
    )
    samples = defaultdict(list)
    for pk, at, size, in_use in columns:
        samples[pk].append(Sample(at.timestamp(), size, in_use))
    return samples


def _report_disks(context: Context) -> None:
    clusters: dict[int, dict[str, str]] = defaultdict(dict)
    for cluster in context.clusters:
        for member in cluster.members.all():
            clusters[member.host_id][str(cluster.pk)] = cluster.name
    rule = context.rules[RuleName.HOST_DISK_NEARLY_FULL]
    for host in Host.objects.filter(pk__in=clusters).select_related("observation"):
        observation = getattr(host, "observation", None)
        is_fresh = observation is not None and context.is_fresh(observation.seen_at)
        facts = observation.facts if observation and is_fresh else {}
        free, size = facts.get("disk_free"), facts.get("disk_size")
        if free is None or not size:
            context.findings.mark(Absence.NO_DATA, host_scope(host.pk), rule.name)
        elif 100 * (size - free) / size >= rule.limit:
            context.findings.add(_disk_condition(host, free, size, clusters[host.pk]))


def _disk_condition(
    host: Host, free: int, size: int, clusters: Mapping[str, str]
) -> Condition:
    percent = 100 * (size - free) // size
    return Condition(
        rule=RuleName.HOST_DISK_NEARLY_FULL,
        key=host_scope(host.pk),
        subject=host.name,
        clusters=clusters,
        host_id=host.pk,
        severity=Severity.CRITICAL if percent >= CRITICAL_DISK_PERCENT else None,
        cause=say(
            "The disk of {host} is {percent} full: {free} of {size} {unit} are free.",
            host=host.name,
            percent=f"{percent} %",
            free=format_in_unit(free, size),
            size=format_in_unit(size, size),
            unit=get_unit_name(size),
        ),
        next_step=say("Free some space: a member stops when it cannot write."),
        path=f"/hosts/{host.name}/",
    )
