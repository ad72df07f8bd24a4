"""Pages to list, follow and control operations."""

from typing import Any
from uuid import UUID

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_POST, require_safe

from clusters import actions, queries
from clusters.core.clients.locations import ClientLocation, widest_location
from clusters.core.tls_state import TlsMode
from clusters.models.operation import OperationKind, OperationState
from clusters.queries.audit.entries import operation_entries
from clusters.queries.backups.drill_reports import operation_drill
from clusters.queries.backups.restore_result import find_restore_result
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.client_commands import client_commands
from clusters.queries.operations.progress import EventLine
from clusters.web.backups.restore_links import find_undo_url
from clusters.web.membership import membership_table
from clusters.web.migration_links import migration_url
from clusters.web.parameters import (
    choice_param,
    operation_cursor,
    parse_number,
    return_url,
    text_param,
)
from clusters.web.provisioning.prefill import (
    needs_new_token,
    new_store_links,
    remedy_links,
)
from clusters.web.responses import get_actor, handle_panel_errors, is_partial_request
from clusters.web.timeline import build_timeline


@require_safe
@handle_panel_errors
def operation_list(request: HttpRequest) -> HttpResponse:
    """List all operations, newest first."""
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
    """Show an operation's result, advice, steps and full log."""
    progress = queries.operation_progress(operation_id)
    context: dict[str, Any] = {
        "operation": progress,
        "needs_new_token": needs_new_token(progress),
        "drill": operation_drill(progress),
        "restored": find_restore_result(progress),
        "undo_url": find_undo_url(progress),
        "timeline": build_timeline(progress),
        "ways_out": [*remedy_links(progress), *new_store_links(request, progress)],
        "membership": membership_table(progress.membership),
        "migration_url": migration_url(request, progress),
        "open_step": _find_open_step(progress),
        **_connect_context(progress),
    }
    if is_partial_request(request):
        after = parse_number(request.GET.get("after", ""))
        context["lines"] = _read_log(operation_id, after)
        return render(request, "operations/_progress.html", context)
    context["lines"] = lines = _read_log(operation_id)
    context["has_problems"] = any(line.level in {"warn", "error"} for line in lines)
    context["audit_entries"] = operation_entries(get_actor(request), operation_id)
    return render(request, "operations/detail.html", context)


@require_POST
@handle_panel_errors
def cancel(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Cancel the operation after its current step."""
    actions.cancel_operation(get_actor(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def pause(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Pause the operation before the next member."""
    actions.pause_operation(get_actor(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def resume(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Resume a paused operation."""
    actions.resume_operation(get_actor(request), operation_id)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def roll_back_member(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Roll back only the most recently changed member."""
    member = text_param(request.POST, "member")
    actions.roll_back_member(get_actor(request), operation_id, member=member)
    return redirect("operation", operation_id=operation_id)


@require_POST
@handle_panel_errors
def retry(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Retry the operation and redirect to the new one."""
    snapshot = request.POST.get("snapshot") != "off"
    retried = actions.retry_operation(
        get_actor(request), operation_id, snapshot=snapshot
    )
    return redirect("operation", operation_id=retried.pk)


@require_POST
@handle_panel_errors
def dismiss(request: HttpRequest, operation_id: UUID) -> HttpResponse:
    """Dismiss one failure from the overview page, for all users."""
    actions.dismiss_failure(get_actor(request), operation_id)
    return redirect(return_url(request))


@require_POST
@handle_panel_errors
def dismiss_all(request: HttpRequest) -> HttpResponse:
    """Dismiss all failures that existed when the page was rendered."""
    newest = text_param(request.POST, "newest")
    try:
        actions.dismiss_failures(get_actor(request), UUID(newest))
    except ValueError as error:
        raise Http404 from error
    return redirect(return_url(request))


def _connect_context(progress: queries.OperationProgress) -> dict[str, Any]:
    """Return how to connect to the cluster that the operation has created."""
    is_done = progress.state == OperationState.SUCCEEDED and progress.cluster_exists
    if not (is_done and progress.kind == OperationKind.CREATE):
        return {}
    cluster = queries.cluster_page(progress.cluster)
    commands = client_commands(cluster)
    return {"cluster": cluster, "commands": commands} if commands.endpoints else {}


def _read_log(operation_id: UUID, after: int = 0) -> list[EventLine]:
    """Return all log lines after a number, reading them page by page."""
    lines: list[EventLine] = []
    while batch := queries.events_after(operation_id, after):
        lines += batch
        after = batch[-1].number
    return lines


def _find_open_step(progress: queries.OperationProgress) -> str:
    """Return what is left on the way to a cluster that is open and requires TLS."""
    kinds = OperationKind.ENABLE_TLS, OperationKind.FINISH_TLS, OperationKind.BIND
    has_succeeded = progress.state == OperationState.SUCCEEDED
    if not (progress.kind in kinds and has_succeeded and progress.cluster_exists):
        return ""
    spec = find_cluster(progress.cluster).to_spec()
    if spec.tls.mode == TlsMode.MIXED:
        return "finish_tls"
    is_closed = widest_location(spec) != ClientLocation.REMOTE
    return "bind" if is_closed and progress.kind == OperationKind.FINISH_TLS else ""
