"""Evaluate the rule `workers_down` in a web process. A worker resolves its alert."""

from django.db import transaction
from django.db.models.functions import Now

from clusters.actions.alerts.evaluation_changes import AlertChanges, load_active_alerts
from clusters.core.alerts.clock import Clock
from clusters.core.alerts.conditions import ConditionCollector
from clusters.core.alerts.panel_outages import Component
from clusters.core.alerts.rules import RuleName
from clusters.models import Alert, Outage
from clusters.models.alert import AlertState
from clusters.queries.alerts.conditions.context import Context
from clusters.queries.alerts.rules import effective_rules
from clusters.queries.outages import current_outages

_RULE = RuleName.WORKERS_DOWN


@transaction.atomic
def evaluate_workers_down() -> bool:
    """Advance the alert and queue its notifications; return whether it fires."""
    # The lock makes web processes take turns.
    rows = Outage.objects.select_for_update().filter(pk=Component.WORKERS)
    now = rows.values_list(Now(), flat=True).first()
    outage = current_outages().get(Component.WORKERS)
    if now is None or outage is None:
        return False
    findings = ConditionCollector()
    findings.add(outage.as_condition())
    alerts = {
        key: row for key, row in load_active_alerts().items() if key.rule == _RULE
    }
    # Evaluation time stands still without a worker, so the alert's age replaces it.
    began = min((alert.started_at for alert in alerts.values()), default=now)
    context = Context(
        now=now,
        clock=Clock(elapsed=(now - began).total_seconds()),
        first_evaluated_at=began,
        rules=effective_rules(),
        ongoing={},
        findings=findings,
    )
    if changes := AlertChanges(context, alerts, [_RULE]):
        changes.save()
    return Alert.objects.filter(rule=_RULE, state=AlertState.FIRING).exists()
