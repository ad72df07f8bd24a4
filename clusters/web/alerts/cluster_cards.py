"""A cluster's firing alerts on its Overview, and past ones on its Activity tab."""

from typing import Any

from clusters.core.advice.space import FILLING_FAST
from clusters.core.alerts.rules import RuleName
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.recommendations.action import ActionKind
from clusters.models.alert import AlertState
from clusters.queries import ClusterPage
from clusters.queries.alerts.cards import AlertCard, alert_cards
from clusters.queries.alerts.listing import (
    AlertFilter,
    alerts_by_urgency,
    past_alerts,
)

_PAST_ALERTS = 20
# The banner of an unhealthy cluster gives the cause and the next step of these.
_HEALTH_RULES = {
    RuleName.NO_QUORUM,
    RuleName.CLUSTER_UNREACHABLE,
    RuleName.MEMBER_DOWN,
    RuleName.HOST_DOWN,
}


def firing_context(cluster: ClusterPage) -> dict[str, Any]:
    """Return the alerts that last, and separately those that the page explains."""
    alerts = alerts_by_urgency(
        AlertFilter(state=AlertState.FIRING, cluster=cluster.name)
    )
    cards = alert_cards([one for one in alerts if not one.is_recovering], cluster)
    # The alarm or a cure has replaced these, and their advice is outdated.
    cards = [c for c in cards if not (c.is_suppressed and FILLING_FAST in c.codes)]
    return {
        "firing_alerts": [one for one in cards if not _is_explained(one, cluster)],
        "explained_alerts": [one for one in cards if _is_explained(one, cluster)],
    }


def history_context(cluster: ClusterPage) -> dict[str, Any]:
    return {"past_alerts": past_alerts(cluster.name, _PAST_ALERTS)}


def _is_explained(alert: AlertCard, cluster: ClusterPage) -> bool:
    verdict, step = cluster.verdict, cluster.next_act
    shown = [one for one in (cluster.leading_finding, *cluster.other_findings) if one]
    codes = {note.code for note in verdict.notes}
    codes |= {finding.code for finding in shown}
    operations = {finding.operation for finding in shown}
    if cluster.outdated:
        codes.add(IssueCode.DEFINITION_OUTDATED)
    if step is not None and step.offer == ActionKind.WATCH:  # the operation's banner
        operations.add(step.operation)
    elif verdict.state != ClusterState.HEALTHY and not cluster.leading_finding:
        if alert.rule in _HEALTH_RULES:
            return True
        codes.add(verdict.code)
        operations.add(step.operation if step else "")
    paths = {f"/operations/{one}/" for one in operations}
    return alert.path in paths or not codes.isdisjoint(alert.codes)
