"""The conditions about the panel's own components, as a worker sees them."""

from clusters.core.alerts.conditions import AlertKey
from clusters.core.alerts.panel_outages import Component
from clusters.core.alerts.rules import RuleName
from clusters.core.text import NOTHING
from clusters.queries.alerts.conditions.context import Context
from clusters.queries.outages import current_outages

# An alert of `database_down` is stored only once it has resolved.
RULES = (RuleName.BROKER_DOWN, RuleName.DATABASE_DOWN, RuleName.WORKERS_DOWN)


def find_panel_outages(context: Context) -> None:
    if outage := current_outages().get(Component.BROKER):
        context.findings.add(outage.as_condition())
    # A web process raises this alert, and the worker that evaluates disproves it.
    context.findings.end(AlertKey(RuleName.WORKERS_DOWN, Component.WORKERS), NOTHING)
