"""Try a snapshot, restore it, and return to what was there before."""

from collections.abc import Iterable
from typing import Any
from uuid import UUID

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.actions.asking import authorise
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.queries.restoring import away_problems, cluster_of, in_place_problems
from clusters.queries.snapshots import kept_snapshot
from clusters.queries.texts import translate
from clusters.queries.undo import undo_problems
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
                accept=written.getlist("accept"),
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
    context: dict[str, Any] = {}
    status = 200
    if request.method == "POST":
        try:
            operation = actions.undo_restore(
                asker(request),
                name,
                confirm=request.POST.get("confirm", "").strip(),
                raise_revision=raises_revision(request),
                accept=request.POST.getlist("accept"),
                shown=request.POST.get("shown", ""),
            )
        except (SpecError, ConflictError) as error:
            context |= refusal(error, "confirm", "accept", "snapshot")
            status = status_of(error)
        else:
            return redirect("operation", operation_id=operation.pk)
    context |= {
        "name": name,
        "earlier": queries.earlier_data(name),
        **choices(request, undo_problems(name)),
    }
    return render(request, "snapshots/undo.html", context, status=status)


def _form(
    request: HttpRequest,
    snapshot_id: UUID,
    error: SpecError | ConflictError | None = None,
) -> HttpResponse:
    snapshot = queries.snapshot_row(snapshot_id)
    written = request.POST
    is_in_place = written.get("way") == "in_place"
    shown = ("accept", "snapshot") if is_in_place else restoring_new.fields(request)
    context = {
        "snapshot": snapshot,
        "new": restoring_new.form_context(request, snapshot, error),
        "in_place": choices(request, _in_place_problems(snapshot)),
        "accepted": written.getlist("accept"),
        **(refusal(error, "confirm", *shown) if error else {}),
    }
    status = status_of(error) if error else 200
    return render(request, "snapshots/restore.html", context, status=status)


def _in_place_problems(snapshot: queries.SnapshotRow) -> tuple[Problem, ...]:
    if not snapshot.is_there:
        return ()
    row = kept_snapshot(snapshot.id)
    cluster = cluster_of(row)
    return *in_place_problems(cluster, row), *away_problems(cluster)


def raises_revision(request: HttpRequest) -> bool:
    """True unless a form had the checkbox and it was cleared, or a link says so."""
    if request.method != "POST":
        return "keep_revision" not in request.GET
    return "revision_shown" not in request.POST or "raise_revision" in request.POST


def choices(request: HttpRequest, problems: Iterable[Problem]) -> dict[str, Any]:
    """The context of `snapshots/_restore_options.html`."""
    found = tuple(problems)
    return {
        "blocks": [translate(p.text) for p in found if not p.can_accept],
        "warnings": [(p.code, translate(p.text)) for p in found if p.can_accept],
        "accepted": request.POST.getlist("accept"),
        "raises": raises_revision(request),
    }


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
