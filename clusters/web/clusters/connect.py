"""The content of the Connect drawer, which is also a page of its own."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.queries.clusters.client_commands import client_commands
from clusters.queries.clusters.connection_examples import connection_examples
from clusters.web.responses import handle_panel_errors, is_partial_request


@require_safe
@handle_panel_errors
def show(request: HttpRequest, name: str) -> HttpResponse:
    cluster = queries.cluster_page(name)
    context: dict[str, Any] = {"cluster": cluster, "commands": client_commands(cluster)}
    if cluster.is_managed:
        context["examples"] = connection_examples(cluster)
    if is_partial_request(request):
        return render(request, "clusters/_connect_content.html", context)
    return render(request, "clusters/connect.html", context)
