"""The pages of current and past alerts."""

from collections.abc import Sequence
from dataclasses import replace
from math import ceil

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters.core.alerts.rules import RULES, AlertSeverity, RuleName
from clusters.models.alert import AlertState
from clusters.queries.alerts.cards import AlertCard, alert_cards
from clusters.queries.alerts.listing import (
    PAGE_SIZE,
    AlertFilter,
    alert_counts,
    alert_list,
    alerts_by_urgency,
    rule_titles,
)
from clusters.queries.alerts.notices import alerting_notices
from clusters.web.parameters import choice_param, parse_number, text_param
from clusters.web.responses import is_partial_request

# The state, severity and `is_silenced` that each field of AlertCounts counts.
_GROUPS = {
    "critical": (AlertState.FIRING, AlertSeverity.CRITICAL, False),
    "warning": (AlertState.FIRING, AlertSeverity.WARNING, False),
    "silenced": (AlertState.FIRING, "", True),
    "pending": (AlertState.PENDING, "", None),
}
# The rules that can account for another's problem.
_CAUSES = {
    *(RuleName.HOST_DOWN, RuleName.NO_QUORUM, RuleName.CLUSTER_UNREACHABLE),
    *(RuleName.NETWORK_PARTITION, RuleName.SLOW_DISK, RuleName.WRITES_REFUSED),
    *(RuleName.DATA_AT_RISK, RuleName.NEEDS_ATTENTION, RuleName.FEWER_VOTERS),
}


@require_safe
def current(request: HttpRequest) -> HttpResponse:
    """List firing and pending alerts, the most urgent first."""
    selection = _selection(request)
    counts = alert_counts(selection)
    group = choice_param(request.GET, "show", _GROUPS)
    if group:
        state, severity, is_silenced = _GROUPS[group]
        selection = replace(
            selection, state=state, severity=severity, is_silenced=is_silenced
        )
    # Alerts resolve while a page is open, so its number may be past the end.
    pages = max(1, ceil(getattr(counts, group or "total") / PAGE_SIZE))
    page = min(max(1, parse_number(request.GET.get("page", ""))), pages)
    rows = alerts_by_urgency(selection, offset=(page - 1) * PAGE_SIZE, limit=PAGE_SIZE)
    context = {
        "alerts": _fold_suppressed(alert_cards(rows)),
        "selection": selection,
        "is_filtered": selection != AlertFilter(),
        "rules": rule_titles(),
        "total": counts.total,
        "group": group,
        "groups": [(name, getattr(counts, name)) for name in _GROUPS],
        "page": page,
        "pages": pages,
        "notices": alerting_notices(),
    }
    name = "_current" if is_partial_request(request) else "current"
    return render(request, f"alerts/{name}.html", context)


def _fold_suppressed(
    alerts: Sequence[AlertCard],
) -> list[tuple[AlertCard, list[AlertCard]]]:
    """Pair each alert with the suppressed ones that it accounts for."""
    folded = {alert.id: list[AlertCard]() for alert in alerts}
    causes = [one for one in alerts if not (one.is_suppressed or one.is_recovering)]
    for alert in (one for one in alerts if one.is_suppressed):
        related = (one for one in causes if {*one.clusters} & {*alert.clusters})
        if cause := next((one for one in related if one.rule in _CAUSES), None):
            folded[cause.id].append(alert)
            del folded[alert.id]
    return [(alert, folded[alert.id]) for alert in alerts if alert.id in folded]


@require_safe
def history(request: HttpRequest) -> HttpResponse:
    """List resolved alerts, newest first."""
    selection, before = _selection(request), text_param(request.GET, "before")
    rows, more = alert_list(
        replace(selection, state=AlertState.RESOLVED), before=before
    )
    context = {
        "alerts": rows,
        "selection": selection,
        "is_filtered": selection != AlertFilter() or bool(before),
        "rules": rule_titles(),
        "before": before,
        "more": more,
    }
    name = "_history" if is_partial_request(request) else "history"
    return render(request, f"alerts/{name}.html", context)


def _selection(request: HttpRequest) -> AlertFilter:
    return AlertFilter(
        rule=choice_param(request.GET, "rule", RULES),
        cluster=text_param(request.GET, "cluster"),
        search=text_param(request.GET, "q"),
    )
