"""The page of a migration, and the requests of its buttons."""

from django.contrib import messages
from django.core.exceptions import ValidationError
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_POST, require_safe

from clusters import queries
from clusters.actions.migration import late_writes, requests
from clusters.core.errors import ConflictError, SpecError, field_error
from clusters.core.migration.late_writes import incomplete_copy_error
from clusters.core.quantities import parse_integer
from clusters.core.text import quote
from clusters.forms import PortList
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.migration.views import find_migration, find_write_rate
from clusters.queries.texts import translate
from clusters.web.labels import COPY_OUTCOMES
from clusters.web.migration.steps import CUT_OVER, REHEARSE, render_steps
from clusters.web.parameters import text_param
from clusters.web.responses import (
    get_actor,
    handle_panel_errors,
    is_partial_request,
    requires,
)


@require_safe
@handle_panel_errors
def show(request: HttpRequest, name: str) -> HttpResponse:
    """Show the steps. Until a migration is stored, `?to=` names its target."""
    if is_partial_request(request) and "operation" in request.GET:
        return _render_progress(request, name)
    if is_partial_request(request):
        row = find_migration(name)
        source = row.source if row else find_cluster(name)
        context = {"source": source, "rate": source and find_write_rate(source)}
        return render(request, "migration/_write_rate.html", context)
    return render_steps(request, name, REHEARSE if "rehearse" in request.GET else 0)


@require_POST
@requires(requests.rehearse_migration)
def rehearse(request: HttpRequest, name: str) -> HttpResponse:
    target = text_param(request.POST, "to")
    try:
        requests.rehearse_migration(get_actor(request), name, target)
    except (SpecError, ConflictError) as error:
        return render_steps(request, name, REHEARSE, error)
    return redirect("cluster_migration", name=name)


@require_POST
@requires(requests.migrate_cluster)
def cut_over(request: HttpRequest, name: str) -> HttpResponse:
    try:
        requests.migrate_cluster(
            get_actor(request),
            name,
            text_param(request.POST, "to"),
            confirm=request.POST.get("confirm", "").strip(),
            accept=request.POST.getlist("accept"),
            client_ports=_read_ports(request.POST.get("client_ports", "")),
        )
    except (SpecError, ConflictError) as error:
        return render_steps(request, name, CUT_OVER, error)
    return redirect("cluster_migration", name=name)


@require_POST
@requires(late_writes.copy_late_writes)
def copy(request: HttpRequest, name: str) -> HttpResponse:
    """Preview copying the late writes or, with a preview's `revision`, copy them."""
    actor, is_preview = get_actor(request), "revision" not in request.POST
    revision = parse_integer(request.POST.get("revision", "")) or 0
    try:
        if is_preview:
            found = late_writes.preview_late_copy(actor, name)
        else:
            found = late_writes.copy_late_writes(actor, name, revision=revision)
    except (SpecError, ConflictError) as error:
        return render_steps(request, name, error=error)
    if not (is_preview or found.is_complete):
        messages.warning(request, translate(incomplete_copy_error(found).text))
    if not found.keys:  # as when the result is reloaded
        messages.info(request, _("There are no late writes to copy."))
        return redirect("cluster_migration", name=name)
    rows = [(one.key, COPY_OUTCOMES[one.outcome]) for one in found.keys]
    shown = {"rows": rows, "revision": found.revision, "is_preview": is_preview}
    shown["may_recreate_keys"] = found.may_recreate_keys
    return render_steps(request, name, copy=shown)


@require_POST
@requires(requests.end_migration)
def end(request: HttpRequest, name: str) -> HttpResponse:
    try:
        accept = request.POST.getlist("accept")
        if find_migration(name):  # it may have been ended in another tab
            requests.end_migration(get_actor(request), name, accept=accept)
    except SpecError as error:
        return render_steps(request, name, error=error)
    messages.success(
        request, _("The migration has ended. Neither cluster was changed.")
    )
    return redirect("cluster", name=name)


def _render_progress(request: HttpRequest, name: str) -> HttpResponse:
    """Once the operation is over, redirect, which makes the page reload itself."""
    row = find_migration(name)
    if not (row and row.operation) or row.operation.is_over:
        return redirect("cluster", name=name)
    context = {"name": name, "operation": queries.operation_progress(row.operation.pk)}
    return render(request, "migration/_operation.html", context)


def _read_ports(text: str) -> tuple[int, ...]:
    try:
        return PortList(required=False).clean(text)
    except ValidationError as error:
        reason = quote(error.messages[0])
        raise field_error("client_ports", "invalid", reason) from error
