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
from clusters.form_edits import Edit, Stored, StoredFlag
from clusters.queries.alerts.rule_rows import alert_rule_list, alert_rule_row
from clusters.queries.texts import translate
from clusters.web.parameters import text_param
from clusters.web.responses import (
    get_actor,
    handle_panel_errors,
    refusal_status,
    requires,
)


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
    form = Edit(
        request.POST,
        {
            "enabled": StoredFlag(_("Raise alerts for this rule"), row.enabled),
            "threshold": Stored(_("Threshold"), row.threshold_text),
            "hold_seconds": Stored(_("Hold time"), row.hold_text),
            "repeat_seconds": Stored(_("Repeat interval"), row.repeat_text),
        },
    )
    enabled, errors, status = row.enabled, {}, 200
    if request.method == "POST":
        enabled, status = "enabled" in form.data, refusal_status(form)
        values = {field: text_param(form.data, field) for field in values}
    if request.method == "POST" and not form.conflicts:
        try:
            actions.change_alert_rule(
                get_actor(request),
                rule,
                enabled=enabled if "enabled" in form.changed else None,
                needs_units=True,
                **{
                    f: value or None for f, value in values.items() if f in form.changed
                },
            )
        except SpecError as error:
            errors = {each.field: translate(each.text) for each in error.problems}
        else:
            messages.success(request, _("Saved the rule “%s”.") % row.title)
            return redirect("alert_rules")
    context = {"rule": row, "enabled": enabled, "values": values, "errors": errors}
    return render(request, "alerts/rule.html", context | {"edit": form}, status=status)


@require_POST
@handle_panel_errors
def reset(request: HttpRequest, rule: str) -> HttpResponse:
    actions.reset_alert_rule(get_actor(request), rule)
    title = alert_rule_row(rule).title
    messages.success(request, _("The rule “%s” has its default settings.") % title)
    return redirect("alert_rules")
