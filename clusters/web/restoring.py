"""Try a snapshot, restore it, and return to what was there before."""

from typing import Any
from uuid import UUID

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.actions.asking import authorise
from clusters.core.errors import ConflictError, SpecError
from clusters.queries.texts import translate
from clusters.web import restoring_new
from clusters.web.answers import asker, page, status_of, told


@require_POST
@page
def prove(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    operation = actions.prove_snapshot(asker(request), snapshot_id)
    return redirect("operation", operation_id=operation.pk)


@require_http_methods(["GET", "HEAD", "POST"])
@page
def restore(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    """Two ways, each with its own form: beside the old cluster, or in its place."""
    authorise(asker(request))
    if request.method != "POST":
        return _form(request, snapshot_id)
    written = request.POST
    try:
        if written.get("way") == "in_place":
            operation = actions.restore_in_place(
                asker(request),
                snapshot_id,
                confirm=written.get("confirm", "").strip(),
                raise_revision=written.get("raise_revision") == "on",
            )
        else:
            operation = restoring_new.submit(request, snapshot_id)
    except (SpecError, ConflictError) as error:
        return _form(request, snapshot_id, error)
    return redirect("operation", operation_id=operation.pk)


@require_http_methods(["GET", "HEAD", "POST"])
@page
def undo(request: HttpRequest, name: str) -> HttpResponse:
    """Say what is returned to, and let it be confirmed."""
    authorise(asker(request))
    context: dict[str, Any] = {"name": name, "earlier": queries.earlier_data(name)}
    status = 200
    if request.method == "POST":
        try:
            operation = actions.undo_restore(
                asker(request), name, confirm=request.POST.get("confirm", "").strip()
            )
        except (SpecError, ConflictError) as error:
            context |= refusal(error, "confirm")
            status = status_of(error)
        else:
            return redirect("operation", operation_id=operation.pk)
    return render(request, "snapshots/undo.html", context, status=status)


def _form(
    request: HttpRequest,
    snapshot_id: UUID,
    error: SpecError | ConflictError | None = None,
) -> HttpResponse:
    snapshot = queries.snapshot_row(snapshot_id)
    written = request.POST
    context = {
        "snapshot": snapshot,
        "new": restoring_new.form_context(request, snapshot, error),
        "raises": written.get("raise_revision") == "on" or error is None,
        "accepted": written.getlist("accept"),
        **(refusal(error, "confirm", *restoring_new.fields(request)) if error else {}),
    }
    status = status_of(error) if error else 200
    return render(request, "snapshots/restore.html", context, status=status)


def refusal(error: SpecError | ConflictError, *fields: str) -> dict[str, Any]:
    """What is wrong with a field stands beside it; all else above the forms."""
    if isinstance(error, ConflictError):
        return {"conflict": told(error)}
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
