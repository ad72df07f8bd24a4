"""Pages to view and download a cluster's exports."""

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.actions.provisioning.dependents import export_for_clients
from clusters.actions.tls.key_export import export_ca_keys, export_keys
from clusters.queries.exports import DEFINITION, FORMATS
from clusters.queries.tls.ca_keys import CA_KEYS
from clusters.web.responses import get_actor, handle_panel_errors


@require_safe
@handle_panel_errors
def show(request: HttpRequest, name: str, form: str) -> HttpResponse:
    """Show the files of one export format, with links to the other formats."""
    context = {
        "cluster": queries.cluster_row(name),
        "export": export_for_clients(get_actor(request), name, form),
        "formats": (*FORMATS, DEFINITION),
    }
    return render(request, "exports/detail.html", context)


@require_safe
@handle_panel_errors
def download(request: HttpRequest, name: str, form: str, file: str) -> HttpResponse:
    """Download one file of an export, one of its key scripts, or a CA with its key."""
    if form == CA_KEYS:
        exported = export_ca_keys(get_actor(request), name)
    else:
        exported = export_for_clients(get_actor(request), name, form)
    if file in exported.key_scripts:
        exported = export_keys(get_actor(request), name, form)
    text = dict(exported.files).get(file)
    if text is None:
        raise Http404
    response = HttpResponse(text, content_type=f"{exported.media}; charset=utf-8")
    response["Content-Disposition"] = f'attachment; filename="{file}"'
    response["Cache-Control"] = "no-store"
    return response
