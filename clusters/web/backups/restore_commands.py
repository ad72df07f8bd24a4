"""The pages with the commands that restore or repair an external cluster."""

from collections.abc import Callable
from functools import partial
from typing import Any
from uuid import UUID

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.core.errors import SpecError
from clusters.core.external.restore_targets import INSTALLERS, MAX_PATH_LENGTH
from clusters.queries.backups.restore_commands import (
    list_restore_members,
    restore_commands,
)
from clusters.queries.backups.step_text import step_lines
from clusters.queries.external.repair_commands import RepairPlanner
from clusters.queries.texts import translate
from clusters.web.parameters import choice_param
from clusters.web.responses import error_status, handle_panel_errors


@require_safe
@handle_panel_errors
def show(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    snapshot = queries.snapshot_row(snapshot_id)
    if not snapshot.is_external:
        return redirect("snapshot_restore", snapshot_id=snapshot_id)
    panel_url = f"{request.scheme}://{request.get_host()}"
    find = partial(restore_commands, snapshot_id, panel_url=panel_url)
    context = {"snapshot": snapshot, "choices": list_restore_members(snapshot_id)}
    return _render(request, "snapshots/restore_commands.html", find, context)


@require_safe
@handle_panel_errors
def repair(request: HttpRequest, name: str) -> HttpResponse:
    planner = RepairPlanner(name)
    context = {"name": name, "choices": planner.choices, "is_single": planner.serves}
    return _render(request, "external/repair_commands.html", planner.build, context)


def _render(
    request: HttpRequest,
    template: str,
    find: Callable[..., object],
    context: dict[str, Any],
) -> HttpResponse:
    chosen = {
        "installer": choice_param(request.GET, "installer", INSTALLERS),
        "data_dir": request.GET.get("data_dir", ""),
        "members": [name for name in request.GET.getlist("member") if name],
    }
    context |= {"installers": INSTALLERS, "max_path_length": MAX_PATH_LENGTH, **chosen}
    status = 200
    try:
        context["found"] = find(**chosen)
    except SpecError as error:
        context["notes"] = {p.field: translate(p.text) for p in error.problems}
        status = error_status(error)
    if (found := context.get("found")) and "download" in request.GET:
        return HttpResponse(
            "\n".join(step_lines(found.notes, found.steps)) + "\n",
            content_type="text/plain; charset=utf-8",
            headers={"Content-Disposition": 'attachment; filename="etcd-steps.txt"'},
        )
    return render(request, template, context, status=status)
