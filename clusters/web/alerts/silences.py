"""Pages to list, create and expire silences."""

from uuid import UUID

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
from clusters.actions.alerts.silence_period import parse_time
from clusters.core.alerts.silences import MAX_COMMENT_LENGTH
from clusters.core.errors import SpecError
from clusters.core.text import say
from clusters.queries.alerts.listing import CURRENT, rule_titles
from clusters.queries.alerts.silences import (
    SilenceState,
    silence_list,
    silence_targets,
)
from clusters.queries.texts import translate
from clusters.web.parameters import choice_param, text_param
from clusters.web.responses import (
    INVALID,
    get_actor,
    handle_panel_errors,
    is_partial_request,
    requires,
)
from clusters.web.single_submission import single_submission

_FIELDS = ("rule", "cluster", "host", "comment", "duration", "starts_at", "ends_at")
_DEFAULT_DURATION = "2h"


@require_safe
def show(request: HttpRequest) -> HttpResponse:
    """List the active and scheduled silences, or the expired ones."""
    state = choice_param(request.GET, "state", [SilenceState.EXPIRED])
    before = text_param(request.GET, "before")
    rows, more = silence_list(state or CURRENT, before=before)
    context = {"silences": rows, "state": state, "before": before, "more": more}
    name = "_silences" if is_partial_request(request) else "silences"
    return render(request, f"alerts/{name}.html", context)


@require_http_methods(["GET", "HEAD", "POST"])
@single_submission("silences", shows_secret=False)
@requires(actions.create_silence)
def create(request: HttpRequest) -> HttpResponse:
    """Show the form, filled in from the query string, or create the silence."""
    given = request.POST if request.method == "POST" else request.GET
    # One character past the limit, so that the action refuses a longer comment.
    values = {f: text_param(given, f, MAX_COMMENT_LENGTH + 1) for f in _FIELDS}
    errors = {}
    matches_all = not (values["rule"] or values["cluster"] or values["host"])
    needs_confirmation = request.method == "POST" and matches_all
    if needs_confirmation and not request.POST.get("all"):
        errors["rule"] = _("Choose a rule, cluster or host, or confirm below.")
    elif request.method == "POST":
        has_end = values["duration"] or values["ends_at"]
        fields = values if has_end else values | {"duration": _DEFAULT_DURATION}
        try:
            silence = actions.create_silence(get_actor(request), **fields)
        except SpecError as error:
            errors = {each.field: translate(each.text) for each in error.problems}
        else:
            end = f"{silence.ends_at:%Y-%m-%d %H:%M}"
            text = say("Created a silence that ends at {when} UTC.", when=end)
            messages.success(request, translate(text))
            return redirect("silences")
    clusters, hosts = silence_targets()
    context = {
        "values": values,
        "times": {f: _format_input(f, values[f]) for f in ("starts_at", "ends_at")},
        "errors": errors,
        "needs_confirmation": needs_confirmation,
        "default_duration": _DEFAULT_DURATION,
        "rules": _options(rule_titles(), values["rule"]),
        "clusters": _options({name: name for name in clusters}, values["cluster"]),
        "hosts": _options({name: name for name in hosts}, values["host"]),
    }
    status = INVALID if errors else 200
    return render(request, "alerts/silence_new.html", context, status=status)


@require_POST
@handle_panel_errors
def expire(request: HttpRequest, silence_id: UUID) -> HttpResponse:
    actions.expire_silence(get_actor(request), silence_id)
    messages.success(request, _("The silence has expired."))
    return redirect("silences")


def _format_input(field: str, text: str) -> str:
    """Return a time as the value of a `datetime-local` input, in UTC."""
    try:
        return f"{parse_time(field, text):%Y-%m-%dT%H:%M}"
    except SpecError:
        return ""


def _options(labels: dict[str, str], selected: str) -> list[tuple[str, str]]:
    """Keep an unknown selection, or the form would fall back to silencing all."""
    unknown = [(selected, selected)] if selected and selected not in labels else []
    return [*labels.items(), *unknown]
