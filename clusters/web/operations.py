"""Operations: the list, and one with its steps and its log as they arrive."""

from typing import Any
from uuid import UUID

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_POST, require_safe

from clusters import actions, queries
from clusters.models.operation import OperationState
from clusters.queries.operations import EventLine
from clusters.web.answers import get_actor, handle_panel_errors, is_partial_request
from clusters.web.parameters import (
    choice_param,
    operation_cursor,
    parse_number,
    return_url,
    text_param,
)
from clusters.web.prefill import remedy_links
from clusters.web.timeline import build_timeline


@require_safe
@handle_panel_errors
def operation_list(request: HttpRequest) -> HttpResponse:
    """Everything that was done or is being done, newest first."""
    search, state = (
        text_param(request.GET, "q"),
        choice_param(request.GET, "state", OperationState),
    )
    before = operation_cursor(request)
    rows, more = queries.operation_list(search=search, state=state, before=before)
    context = {
        "operations": rows,
        "more": more,
        "before": before,
        "search": search,
        "state": state,
        "states": list(OperationState),
    }
    template = (
        "operations/_live.html"
        if is_partial_request(request)
        else "operations/list.html"
    )
    return render(request, template, context)


@require_safe
@handle_panel_errors
def operation(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """One operation: what, why, what to do, its steps and its whole log."""
    progress = queries.operation_progress(operation_id)
    context: dict[str, Any] = {
        "operation": progress,
        "timeline": build_timeline(progress),
        "ways_out": remedy_links(progress),
    }
    if is_partial_request(request):
        after = parse_number(request.GET.get("after", ""))
        context["lines"] = _read_log(operation_id, after)
        return render(request, "operations/_progress.html", context)
    context["lines"] = _read_log(operation_id)
    return render(request, "operations/detail.html", context)


@require_POST
@handle_panel_errors
def cancel(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Ask for an end at the next step border."""
    actions.cancel_operation(get_actor(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def pause(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Ask for a stop before the next member."""
    actions.pause_operation(get_actor(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def resume(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Let it go on."""
    actions.resume_operation(get_actor(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def roll_back_member(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Let the latest member be as it was, and no other."""
    member = text_param(request.POST, "member")
    actions.roll_back_member(get_actor(request), operation_id, member=member)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def retry(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Ask for the same again, and show the new operation."""
    snapshot = request.POST.get("snapshot") != "off"
    retried = actions.retry_operation(
        get_actor(request), operation_id, snapshot=snapshot
    )
    return redirect("operation", operation_id=retried.pk)


@require_POST
@handle_panel_errors
def dismiss(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Take one failure off the first page, for everybody."""
    actions.dismiss_failure(get_actor(request), operation_id)
    return redirect(return_url(request))


@require_POST
@handle_panel_errors
def dismiss_all(request: HttpRequest) -> HttpResponse:
    """The same for all that had failed when the page was made."""
    newest = text_param(request.POST, "newest")
    try:
        actions.dismiss_failures(get_actor(request), UUID(newest))
    except ValueError as error:
        raise Http404 from error
    return redirect(return_url(request))


def _read_log(operation_id: UUID, after: int = 0) -> list[EventLine]:
    """All lines after a number; the desk hands them out in pages."""
    lines: list[EventLine] = []
    while batch := queries.events_after(operation_id, after):
        lines += batch
        after = batch[-1].number
    return lines
