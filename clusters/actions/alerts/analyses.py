"""Request analyses for alerts on space and load, and add their results to them."""

from collections.abc import Collection, Mapping
from datetime import datetime, timedelta
from uuid import UUID

from django.db.models import F, Max

from clusters.actions.analysis import AUTOMATIC_INTERVAL, request_automatic_analysis
from clusters.core.advice.load import MANY_WATCHERS, SLOW_WATCHERS
from clusters.core.alerts.conditions import AlertKey, Condition
from clusters.core.alerts.rules import RuleName
from clusters.core.analysis.finding import CAUSE_UNKNOWN, NOTHING_STANDS_OUT
from clusters.core.analysis.results import AnalysisFinding
from clusters.core.text import say
from clusters.models import Alert, Analysis, Cluster
from clusters.queries.advice.analyses import RecentFinding, recent_findings
from clusters.queries.alerts.conditions.context import Context

# Unfinished automatic analyses in the whole panel; each reads a snapshot.
MAX_AT_ONCE = 4
# The pause between two of them is a share of the alert's age, within these limits.
_PAUSE_SHARE, _MAX_PAUSE = 0.25, timedelta(hours=6)


def load_findings(conditions: Collection[Condition]) -> dict[str, RecentFinding]:
    """Return the findings for the conditions that need one, by cluster ID."""
    ids = {UUID(pk) for one in conditions if one.needs_analysis for pk in one.clusters}
    return {str(pk): f for pk, f in recent_findings(ids).items()} if ids else {}


def add_finding(
    alert: Alert, condition: Condition, known: Mapping[str, RecentFinding]
) -> None:
    """Add the result of an analysis. Only `alert.finding` may name keys.

    A finding stays until the next, which may take hours, so it has its time and ID.
    """
    for pk, name in sorted(condition.clusters.items()):
        if (found := known.get(pk)) is None:
            continue
        if _explains(found.finding, condition.rule):
            alert.finding = say(
                "Analysis of {name} at {time}: {finding}",
                name=name,
                time=f"{found.at:%Y-%m-%d %H:%M} UTC",
                finding=found.finding.cause or found.finding.message,
            ).as_json() | {"cluster": name, "analysis": str(found.analysis)}
            if found.finding.code != NOTHING_STANDS_OUT:
                return  # of several clusters on a slow disk, one with a cause


def _explains(finding: AnalysisFinding, rule: RuleName) -> bool:
    """Watchers explain no shortage of space, and their own alert has their number."""
    if rule == RuleName.MANY_WATCHERS or finding.code == CAUSE_UNKNOWN:
        return False
    return bool(finding.cause) or finding.code not in {MANY_WATCHERS, SLOW_WATCHERS}


def request_analyses(context: Context, alerts: Mapping[AlertKey, Alert]) -> None:
    """Request the analyses that are due, first for the clusters that waited longest."""
    began: dict[str, datetime] = {}
    for key, condition in context.findings.conditions.items():
        if condition.needs_analysis and context.is_enabled(condition.rule):
            at = alerts[key].started_at if key in alerts else context.now
            began |= {pk: max(at, began.get(pk, at)) for pk in condition.clusters}
    if not began:
        return
    room = MAX_AT_ONCE - Analysis.pending().filter(requested_by="").count()
    rows = Cluster.objects.filter(pk__in=began, serves="").annotate(
        last=Max("analyses__updated_at")
    )
    for cluster in rows.order_by(F("last").asc(nulls_first=True)) if room > 0 else ():
        age = context.now - began[str(cluster.pk)]
        pause = min(max(age * _PAUSE_SHARE, AUTOMATIC_INTERVAL), _MAX_PAUSE)
        if room > 0 and not context.is_within(vars(cluster)["last"], pause):
            room -= request_automatic_analysis(cluster)
