"""The pages that list and follow rollouts, and that start them."""

import hashlib
import uuid
from collections.abc import Callable, Sequence
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import URLPattern, path
from django.views.decorators.http import require_http_methods, require_safe

from clusters.actions.rollouts import requests
from clusters.core.compose.decoding import decode, normalize_text
from clusters.core.errors import ConflictError, SpecError, field_error
from clusters.core.etcd.releases import MINOR_RELEASES
from clusters.core.quantities import SECOND, describe_missing_unit, parse_duration
from clusters.core.rollouts.fields import MAX_FILE_BYTES
from clusters.core.rollouts.file import too_large_error
from clusters.core.text import say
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
    failure = None
    if request.method == "POST":
        command = choice_param(request.POST, "command", requests.COMMANDS) or "pause"
        seen = text_param(request.POST, "cluster")
        try:
            requests.control_rollout(get_actor(request), rollout_id, command, seen)
            return redirect(request.path)
        except ConflictError as error:
            failure = error
    template = (
        "rollouts/_progress.html"
        if is_partial_request(request)
        else "rollouts/detail.html"
    )
    found = views.rollout_view(rollout_id)
    context = {
        "rollout": found,
        "existing": views.find_existing(found),
        "untouched": {turn.name for turn in found.untouched},
        "failure": failure and error_context(failure),
    }
    return render(
        request, template, context, status=error_status(failure) if failure else 200
    )


@require_http_methods(["GET", "HEAD", "POST"])
@requires(requests.upgrade_clusters)
def upgrade(request: HttpRequest) -> HttpResponse:
    """The URL preselects the clusters and the other choices."""
    params = request.POST if "observe" in request.POST else request.GET
    chosen = [clean_text(name, 60) for name in params.getlist("cluster")]
    first = params.get("first") or next(iter(chosen), "")
    names = sorted(set(chosen), key=lambda name: (name != first, name))
    version, observe = (
        text_param(params, "version"),
        text_param(params, "observe") or "5m",
    )
    minors = (f"{major}.{minor}" for major, minor in reversed(list(MINOR_RELEASES)))
    context = {
        "names": names,
        "choices": views.upgradable_clusters(names),
        "versions": list(dict.fromkeys(filter(None, (*minors, version)))),
        "version": version,
        "observe": observe,
        "in_window": "in_window" in params,
    }

    def build() -> requests.UpgradeRequest:
        seconds, hint = parse_duration(observe, SECOND), describe_missing_unit(observe)
        if seconds is None or hint:
            text = hint or say("Enter a duration such as 90s, 5m or 1h30m.")
            raise field_error("observe", "invalid", text)
        return requests.UpgradeRequest(
            clusters=names,
            version=version,
            observe_seconds=seconds,
            in_window="in_window" in params,
        )

    def run(accept: Sequence[str], *, is_dry_run: bool) -> requests.RolloutPlan:
        act = requests.preview_upgrades if is_dry_run else requests.upgrade_clusters
        return act(get_actor(request), build(), accept)

    return _plan_or_start(request, "upgrade", context, run if names else None)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(requests.apply_file)
def apply(request: HttpRequest) -> HttpResponse:
    """Take the definitions from the text area, which a chosen file replaces."""
    text, in_window = request.POST.get("definitions", ""), "in_window" in request.POST
    if file := request.FILES.get("file"):
        text = decode(file.read(MAX_FILE_BYTES + 1))
    text = normalize_text(text)

    def run(accept: Sequence[str], *, is_dry_run: bool) -> requests.RolloutPlan:
        if file and (file.size or 0) > MAX_FILE_BYTES:
            raise too_large_error()
        act = requests.preview_apply if is_dry_run else requests.apply_file
        return act(get_actor(request), text.encode(), accept, in_window=in_window)

    # A part of a file must not come back as the whole.
    is_whole = not file or (file.size or 0) <= MAX_FILE_BYTES
    context = {"text": text if is_whole else "", "in_window": in_window}
    return _plan_or_start(request, "apply", context, run if text.strip() else None)


def _plan_or_start(
    request: HttpRequest,
    page: str,
    choices: dict[str, Any],
    run: Callable[..., requests.RolloutPlan] | None,
) -> HttpResponse:
    """Show the plan, or start it if it is still the one that the page showed."""
    context = {"shown": "", "warnings": {}, **choices}
    status, sent = 200, request.POST
    try:
        if run is not None:
            context |= _describe_plan(run((), is_dry_run=True), choices)
        if (
            run is not None
            and request.method == "POST"
            and sent.get("intent") != "plan"
        ):
            context["is_stale"] = sent.get("shown") not in (None, context["shown"])
            if not context["is_stale"]:
                pk = run(sent.getlist("accept"), is_dry_run=False).rollout
                return redirect("rollout", pk) if pk else redirect("rollouts")
    except SpecError as error:
        # The plan already lists the problems of a refused start.
        if "plan" not in context:
            context["errors"] = [translate(each.text) for each in error.problems]
        status = error_status(error)
    except ConflictError as error:
        context["failure"], status = error_context(error), error_status(error)
    if is_partial_request(request):
        return render(request, "rollouts/_plan.html", context)
    return render(request, f"rollouts/{page}.html", context, status=status)


def _describe_plan(
    plan: requests.RolloutPlan, choices: dict[str, Any]
) -> dict[str, Any]:
    problems = views.merge_problems(plan.problems)
    warnings: dict[str, list[str]] = {}
    for each in (problem for problem in problems if problem.needs_acceptance):
        warnings.setdefault(each.code, []).append(translate(each.text))
    # Start times and the texts of warnings change with the clock, so they are left out.
    effects = [(each.name, each.differences, each.changes) for each in plan.clusters]
    warned = sorted((each.field, each.code) for each in plan.problems)
    shown = (effects, warned, choices["in_window"], choices.get("observe"))
    return {
        "plan": plan,
        "warnings": warnings,
        "advisory": [(p.code, translate(p.text)) for p in problems if p.is_advisory],
        "errors": [translate(each.text) for each in problems if not each.can_accept],
        "shown": hashlib.sha256(repr(shown).encode()).hexdigest()[:16],
    }


def routes() -> list[URLPattern]:
    return [
        path("rollouts/", rollouts, name="rollouts"),
        path("rollouts/upgrade/", upgrade, name="rollout_upgrade"),
        path("rollouts/apply/", apply, name="rollout_apply"),
        path("rollouts/<uuid:rollout_id>/", rollout, name="rollout"),
    ]
