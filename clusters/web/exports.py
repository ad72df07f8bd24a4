"""Pages to view and download a cluster's exports."""

from django.http import Http404, HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.queries.exports import FORMATS, export_cluster
from clusters.web.responses import handle_panel_errors


@require_safe
@handle_panel_errors
def show(request: HttpRequest, name: str, form: str) -> HttpResponse:
    """Show the files of one export format, with links to the other formats."""
    context = {
        "cluster": queries.cluster_row(name),
        "export": export_cluster(name, form),
        "formats": FORMATS,
    }
    return render(request, "exports/detail.html", context)


@require_safe
@handle_panel_errors
def download(request: HttpRequest, name: str, form: str, file: str) -> HttpResponse:  # noqa: ARG001 (every view gets it)
    """Download one file of an export."""
    exported = export_cluster(name, form)
    text = dict(exported.files).get(file)
    if text is None:
        raise Http404
    response = HttpResponse(text, content_type=f"{exported.media}; charset=utf-8")
    response["Content-Disposition"] = f'attachment; filename="{file}"'
    return response
