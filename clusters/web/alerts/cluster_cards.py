"""A cluster's firing alerts on its Overview, and past ones on its Activity tab."""

from typing import Any

from clusters.core.alerts.rules import RuleName
from clusters.core.health.status import ClusterState
from clusters.core.recommendations.action import ActionKind
from clusters.models.alert import AlertState
from clusters.queries import ClusterPage
from clusters.queries.alerts.listing import (
    AlertFilter,
    AlertRow,
    alerts_by_urgency,
    past_alerts,
)

_PAST_ALERTS = 20
# The banner of an unhealthy cluster gives the cause and the next step of these.
_HEALTH_RULES = {
    RuleName.NO_QUORUM,
    RuleName.WRITES_REFUSED,
    RuleName.CLUSTER_UNREACHABLE,
    RuleName.MEMBER_DOWN,
    RuleName.HOST_DOWN,
}


def firing_context(cluster: ClusterPage) -> dict[str, Any]:
    """Return the firing alerts, and the IDs of those that the page already explains."""
    alerts = alerts_by_urgency(
        AlertFilter(state=AlertState.FIRING, cluster=cluster.name)
    )
    return {
        "firing_alerts": alerts,
        "explained_alerts": {a.id for a in alerts if _is_explained(a, cluster)},
    }


def history_context(cluster: ClusterPage) -> dict[str, Any]:
    return {"past_alerts": past_alerts(cluster.name, _PAST_ALERTS)}


def _is_explained(alert: AlertRow, cluster: ClusterPage) -> bool:
    verdict, step = cluster.verdict, cluster.next_act
    shown = [note.what for note in verdict.notes]
    shown += [warning.what for warning in cluster.warnings]
    if step is not None and step.offer == ActionKind.WATCH:  # the operation's banner
        if alert.rule == RuleName.OPERATION_PAUSED:
            return True
    elif verdict.state != ClusterState.HEALTHY:
        if alert.rule in _HEALTH_RULES:
            return True
        shown.append(verdict.what)
    return any(text in alert.cause or alert.cause in text for text in shown if text)
