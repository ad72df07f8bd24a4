"""Pages to verify a snapshot, restore it and undo a restore."""

from collections.abc import Iterable
from typing import Any
from uuid import UUID

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.actions.policy import authorize_action
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.models.external_rules import require_managed
from clusters.queries.backups.dry_runs import in_place_preview
from clusters.queries.backups.recorded_points import find_continuation
from clusters.queries.backups.restore_validation import (
    snapshot_cluster,
)
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.undo import undo_problems
from clusters.queries.texts import translate
from clusters.web.backups import restore_as_new
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    requires,
)


@require_POST
@handle_panel_errors
def verify(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    operation = actions.verify_snapshot(get_actor(request), snapshot_id)
    return redirect("operation", operation_id=operation.pk)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.restore_in_place)
def restore(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    """Show or submit the two restore forms: as a new cluster, or in place."""
    if request.method != "POST":
        return _render_form(request, snapshot_id)
    data = request.POST
    try:
        if data.get("way") == "in_place":
            operation = actions.restore_in_place(
                get_actor(request),
                snapshot_id,
                confirm=data.get("confirm", "").strip(),
                raise_revision=data.get("raise_revision") == "on",
                accept=data.getlist("accept"),
            )
        else:
            operation = restore_as_new.submit(request, snapshot_id)
    except (SpecError, ConflictError) as error:
        return _render_form(request, snapshot_id, error)
    return redirect("operation", operation_id=operation.pk)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def undo(request: HttpRequest, name: str) -> HttpResponse:
    """Show the pre-restore data and return to it after confirmation."""
    authorize_action(get_actor(request), actions.undo_restore)
    require_managed(name)
    context: dict[str, Any] = {}
    status = 200
    if request.method == "POST":
        try:
            operation = actions.undo_restore(
                get_actor(request),
                name,
                confirm=request.POST.get("confirm", "").strip(),
                raise_revision=raises_revision(request),
                accept=request.POST.getlist("accept"),
                shown=request.POST.get("shown", ""),
            )
        except (SpecError, ConflictError) as error:
            context |= form_error_context(error, "confirm", "accept", "snapshot")
            status = error_status(error)
        else:
            return redirect("operation", operation_id=operation.pk)
    context |= {
        "name": name,
        "earlier": queries.pre_restore_view(name),
        **choices_context(request, undo_problems(name)),
    }
    return render(request, "snapshots/undo.html", context, status=status)


def _render_form(
    request: HttpRequest,
    snapshot_id: UUID,
    error: SpecError | ConflictError | None = None,
) -> HttpResponse:
    snapshot = queries.snapshot_row(snapshot_id)
    data, row = request.POST, get_snapshot(snapshot_id)
    can_replace = snapshot.is_there and not snapshot.is_external
    in_place = in_place_preview(snapshot_cluster(row), row) if can_replace else None
    is_in_place = data.get("way") == "in_place"
    shown_fields = (
        ("accept", "snapshot")
        if is_in_place
        else restore_as_new.handled_fields(request)
    )
    context = {
        "snapshot": snapshot,
        "new": restore_as_new.form_context(request, snapshot, error),
        "in_place": choices_context(request, in_place.problems if in_place else ()),
        "lost": in_place.lost if in_place else "",
        "continuation": find_continuation(row),
        "accepted": data.getlist("accept"),
        **(form_error_context(error, "confirm", *shown_fields) if error else {}),
    }
    status = error_status(error) if error else 200
    return render(request, "snapshots/restore.html", context, status=status)


def raises_revision(request: HttpRequest) -> bool:
    """Return True unless the checkbox was cleared or the URL has `keep_revision`."""
    if request.method != "POST":
        return "keep_revision" not in request.GET
    return "revision_shown" not in request.POST or "raise_revision" in request.POST


def choices_context(
    request: HttpRequest, problems: Iterable[Problem]
) -> dict[str, Any]:
    """The context of `snapshots/_restore_options.html`."""
    found = tuple(problems)
    return {
        "blocks": [translate(p.text) for p in found if not p.can_accept],
        "warnings": [(p.code, translate(p.text)) for p in found if p.can_accept],
        "accepted": request.POST.getlist("accept"),
        "raises": raises_revision(request),
    }


def form_error_context(
    error: SpecError | ConflictError, *fields: str
) -> dict[str, Any]:
    """Return context that shows errors at `fields` and all others above the forms."""
    if isinstance(error, ConflictError):
        return {"conflict": error_context(error)}
    notes = {problem.field: translate(problem.text) for problem in error.problems}
    return {
        "notes": notes,
        "others": [text for field, text in notes.items() if field not in fields],
        "warnings": [
            (problem.code, translate(problem.text))
            for problem in error.problems
            if problem.can_accept
        ],
    }
