"""The page with the commands that restore an external cluster in place."""

from typing import Any
from uuid import UUID

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.core.errors import SpecError
from clusters.core.external.restore_targets import INSTALLERS, MAX_PATH_LENGTH
from clusters.queries.backups.restore_commands import restore_commands
from clusters.queries.texts import translate
from clusters.web.parameters import choice_param
from clusters.web.responses import error_status, handle_panel_errors


@require_safe
@handle_panel_errors
def show(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    snapshot = queries.snapshot_row(snapshot_id)
    if not snapshot.is_external:
        return redirect("snapshot_restore", snapshot_id=snapshot_id)
    chosen = {
        "installer": choice_param(request.GET, "installer", INSTALLERS),
        "data_dir": request.GET.get("data_dir", ""),
    }
    context: dict[str, Any] = {
        "snapshot": snapshot,
        "installers": INSTALLERS,
        "max_path_length": MAX_PATH_LENGTH,
        **chosen,
    }
    status, panel_url = 200, f"{request.scheme}://{request.get_host()}"
    try:
        context["found"] = restore_commands(snapshot_id, panel_url=panel_url, **chosen)
    except SpecError as error:
        context["notes"] = {p.field: translate(p.text) for p in error.problems}
        status = error_status(error)
    return render(request, "snapshots/restore_commands.html", context, status=status)
