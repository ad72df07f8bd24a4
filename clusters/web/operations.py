"""Operations: the list, and one with its steps and its log as they arrive."""

from typing import Any
from uuid import UUID

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_POST, require_safe

from clusters import actions, queries
from clusters.models.operation import State
from clusters.queries.operations import EventLine
from clusters.web.answers import asker, is_part, page
from clusters.web.parameters import back, one_of, operation_before, whole_number, words
from clusters.web.prefill import ways_out
from clusters.web.timeline import timeline


@require_safe
@page
def operation_list(request: HttpRequest) -> HttpResponse:
    """Everything that was done or is being done, newest first."""
    search, state = words(request.GET, "q"), one_of(request.GET, "state", State)
    before = operation_before(request)
    rows, more = queries.operation_list(search=search, state=state, before=before)
    context = {
        "operations": rows,
        "more": more,
        "before": before,
        "search": search,
        "state": state,
        "states": list(State),
    }
    template = "operations/_live.html" if is_part(request) else "operations/list.html"
    return render(request, template, context)


@require_safe
@page
def operation(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """One operation: what, why, what to do, its steps and its whole log."""
    progress = queries.operation_progress(operation_id)
    context: dict[str, Any] = {
        "operation": progress,
        "timeline": timeline(progress),
        "ways_out": ways_out(progress),
    }
    if is_part(request):
        after = whole_number(request.GET.get("after", ""))
        context["lines"] = _log(operation_id, after)
        return render(request, "operations/_progress.html", context)
    context["lines"] = _log(operation_id)
    return render(request, "operations/detail.html", context)


@require_POST
@page
def cancel(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Ask for an end at the next step border."""
    actions.cancel_operation(asker(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@page
def pause(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Ask for a stop before the next member."""
    actions.pause_operation(asker(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@page
def resume(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Let it go on."""
    actions.resume_operation(asker(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@page
def take_back(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Let the latest member be as it was, and no other."""
    member = words(request.POST, "member")
    actions.take_member_back(asker(request), operation_id, member=member)
    return redirect("operation", operation_id=operation_id)


@require_POST
@page
def retry(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Ask for the same again, and show the new operation."""
    snapshot = request.POST.get("snapshot") != "off"
    again = actions.retry_operation(asker(request), operation_id, snapshot=snapshot)
    return redirect("operation", operation_id=again.pk)


@require_POST
@page
def dismiss(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Take one failure off the first page, for everybody."""
    actions.dismiss_failure(asker(request), operation_id)
    return redirect(back(request))


@require_POST
@page
def dismiss_all(request: HttpRequest) -> HttpResponse:
    """The same for all that had failed when the page was made."""
    newest = words(request.POST, "newest")
    try:
        actions.dismiss_failures(asker(request), UUID(newest))
    except ValueError as error:
        raise Http404 from error
    return redirect(back(request))


def _log(operation_id: UUID, after: int = 0) -> list[EventLine]:
    """All lines after a number; the desk hands them out in pages."""
    lines: list[EventLine] = []
    while some := queries.events_after(operation_id, after):
        lines += some
        after = some[-1].number
    return lines
