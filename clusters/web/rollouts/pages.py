"""The pages that list and follow rollouts, and that upgrade several clusters."""

import uuid
from typing import Any
from urllib.parse import urlencode

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.urls import URLPattern, path
from django.views.decorators.http import require_http_methods, require_safe

from clusters.actions.rollouts import requests
from clusters.core.errors import ConflictError, SpecError, field_error
from clusters.core.quantities import SECOND, duration_error, parse_duration
from clusters.queries.rollouts import views
from clusters.queries.texts import translate
from clusters.web.parameters import choice_param, clean_text, text_param
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    is_partial_request,
    requires,
)


@require_safe
def rollouts(request: HttpRequest) -> HttpResponse:
    return render(request, "rollouts/list.html", {"rollouts": views.rollout_list()})


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def rollout(request: HttpRequest, rollout_id: uuid.UUID) -> HttpResponse:
    if request.method == "POST":
        command = choice_param(request.POST, "command", requests.COMMANDS) or "pause"
        requests.control_rollout(get_actor(request), rollout_id, command)
        return redirect(request.path)
    template = (
        "rollouts/_progress.html"
        if is_partial_request(request)
        else "rollouts/detail.html"
    )
    return render(request, template, {"rollout": views.rollout_view(rollout_id)})


@require_http_methods(["GET", "HEAD", "POST"])
@requires(requests.upgrade_clusters)
def upgrade(request: HttpRequest) -> HttpResponse:
    """Show the plan for the choices in the URL, and start it if they are unedited."""
    actor, params = get_actor(request), request.GET
    shown, sent = _read_choices(params), _read_choices(request.POST)
    if "preview" in request.POST or ("observe" in request.POST and sent != shown):
        sent |= {} if "preview" in request.POST else {"edited": "1"}
        return redirect(f"{request.path}?{urlencode(sent, doseq=True)}")
    names = shown["cluster"]
    context: dict[str, Any] = {
        "names": names,
        "choices": views.upgradable_clusters(names),
    }
    status = 200
    try:
        if names or request.method == "POST":
            wanted = _parse(params, names)
            context["plan"] = plan = requests.preview_upgrades(actor, wanted)
            context["problems"] = [(p, translate(p.text)) for p in plan.problems]
            context["is_refused"] = not all(p.can_accept for p in plan.problems)
        if request.method == "POST":
            started = requests.upgrade_clusters(
                actor, wanted, request.POST.getlist("accept")
            )
            return (
                redirect("rollout", started.rollout)
                if started.rollout
                else redirect("rollouts")
            )
    except (SpecError, ConflictError) as error:
        context["failure"], status = error_context(error), error_status(error)
    return render(request, "rollouts/upgrade.html", context, status=status)


def _read_choices(params: QueryDict) -> dict[str, Any]:
    names = sorted({clean_text(name, 60) for name in params.getlist("cluster")})
    first = params.get("first") or next(iter(params.getlist("cluster")), "")
    return {
        "cluster": sorted(names, key=lambda name: name != first),
        "version": text_param(params, "version"),
        "observe": text_param(params, "observe") or "5m",
    } | ({"in_window": "on"} if "in_window" in params else {})


def _parse(params: QueryDict, names: list[str]) -> requests.UpgradeRequest:
    seconds = parse_duration(text_param(params, "observe") or "5m", SECOND)
    if seconds is None:
        raise field_error("observe", "invalid", duration_error(SECOND))
    return requests.UpgradeRequest(
        clusters=names,
        version=text_param(params, "version"),
        observe_seconds=seconds,
        in_window="in_window" in params,
    )


def routes() -> list[URLPattern]:
    return [
        path("rollouts/", rollouts, name="rollouts"),
        path("rollouts/upgrade/", upgrade, name="rollout_upgrade"),
        path("rollouts/<uuid:rollout_id>/", rollout, name="rollout"),
    ]
