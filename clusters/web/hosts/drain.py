"""The page that previews and starts the drain of a host."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters.actions.drain import Drain, drain_host
from clusters.core.errors import ConflictError, SpecError
from clusters.core.members.move_arguments import WAIT_FOR_CLIENTS, parse_host_names
from clusters.queries.members.drain import DrainRequest, preview_drain
from clusters.queries.texts import translate
from clusters.web.parameters import clean_text, text_param
from clusters.web.refusals import warnings_context
from clusters.web.responses import (
    INVALID,
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    is_partial_request,
)

_MAX_CODES = 9
_MAX_INPUT = 1000


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def drain(request: HttpRequest, name: str) -> HttpResponse:
    """Show the plan for each cluster on the host, or start the drain."""
    data = request.POST if request.method == "POST" else request.GET
    hosts = (clean_text(each, _MAX_INPUT) for each in data.getlist("hosts"))
    wanted = DrainRequest(
        host=name,
        hosts=parse_host_names(hosts),
        wait_for_clients=data.get("wait_for_clients") == "on",
    )
    if request.method != "POST" or data.get("intent") == "plan":
        return _render(request, wanted)
    try:
        result = drain_host(
            get_actor(request),
            wanted,
            accept=data.getlist("accept")[:_MAX_CODES],
            previewed=text_param(data, "previewed"),
        )
    except SpecError:
        return _render(request, wanted, status=INVALID)
    except ConflictError as error:
        return _render(request, wanted, error_context(error), error_status(error))
    return _redirect(request, result)


def _redirect(request: HttpRequest, result: Drain) -> HttpResponse:
    if len(result.operations) == 1:
        return redirect("operation", operation_id=result.operations[0].pk)
    if result.operations:
        return redirect("operations")
    messages.success(
        request, _("{name} is drained.").replace("{name}", result.plan.host)
    )
    return redirect("host", name=result.plan.host)


def _render(
    request: HttpRequest,
    wanted: DrainRequest,
    conflict: dict[str, object] | None = None,
    status: int = 200,
) -> HttpResponse:
    plan = preview_drain(wanted)
    warnings: dict[str, list[str]] = {}
    for problem in (each for each in plan.problems if each.needs_acceptance):
        warnings.setdefault(problem.code, []).append(translate(problem.text))
    context = {
        "drain": plan,
        "chosen": wanted.hosts,
        "waits": wanted.wait_for_clients,
        "wait_label": translate(WAIT_FOR_CLIENTS.label),
        "refusals": [translate(p.text) for p in plan.problems if not p.can_accept],
        **warnings_context(request, plan.problems),
        "warnings": warnings.items(),
        "is_refused": status == INVALID,
        "conflict": conflict,
    }
    is_partial = is_partial_request(request)
    template = "hosts/_drain_plan.html" if is_partial else "hosts/drain.html"
    return render(request, template, context, status=status)
