"""Pages to list, change and reset alert rules."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
    require_safe,
)

from clusters import actions
from clusters.core.errors import SpecError
from clusters.queries.alerts.rule_rows import alert_rule_list, alert_rule_row
from clusters.queries.texts import translate
from clusters.web.parameters import text_param
from clusters.web.responses import INVALID, get_actor, handle_panel_errors, requires


@require_safe
def rule_list(request: HttpRequest) -> HttpResponse:
    return render(request, "alerts/rules.html", {"rules": alert_rule_list()})


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_alert_rule)
def edit(request: HttpRequest, rule: str) -> HttpResponse:
    """Show or save a rule's settings. An empty field returns to its default."""
    row = alert_rule_row(rule)
    values = {
        "threshold": row.threshold_text,
        "hold_seconds": row.hold_text,
        "repeat_seconds": row.repeat_text,
    }
    enabled, errors = row.enabled, {}
    if request.method == "POST":
        enabled = "enabled" in request.POST
        values = {field: text_param(request.POST, field) for field in values}
        settings = {field: value or None for field, value in values.items()}
        try:
            actions.change_alert_rule(
                get_actor(request), rule, enabled=enabled, **settings
            )
        except SpecError as error:
            errors = {each.field: translate(each.text) for each in error.problems}
        else:
            messages.success(request, _("Saved the rule “%s”.") % row.title)
            return redirect("alert_rules")
    context = {"rule": row, "enabled": enabled, "values": values, "errors": errors}
    return render(
        request, "alerts/rule.html", context, status=INVALID if errors else 200
    )


@require_POST
@handle_panel_errors
def reset(request: HttpRequest, rule: str) -> HttpResponse:
    actions.reset_alert_rule(get_actor(request), rule)
    title = alert_rule_row(rule).title
    messages.success(request, _("The rule “%s” has its default settings.") % title)
    return redirect("alert_rules")
