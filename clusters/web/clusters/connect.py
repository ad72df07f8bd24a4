"""The content of the Connect drawer, which is also a page of its own."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.actions.authentication import read_unknown_auth
from clusters.queries.clusters.client_commands import client_commands
from clusters.queries.clusters.connection_examples import connection_examples
from clusters.web.responses import get_actor, handle_panel_errors, is_partial_request


@require_safe
@handle_panel_errors
def show(request: HttpRequest, name: str) -> HttpResponse:
    cluster = queries.cluster_page(name)
    actor, commands = get_actor(request), client_commands(cluster)
    context: dict[str, Any] = {"cluster": cluster, "commands": commands}
    if cluster.is_managed:
        if commands.has_tls and commands.wants_login and not actor.is_viewer:
            read_unknown_auth(actor, name)  # for the user of `etcdpanel etcdctl --as`
        context["examples"] = connection_examples(cluster, is_viewer=actor.is_viewer)
    if is_partial_request(request):
        return render(request, "clusters/_connect_content.html", context)
    return render(request, "clusters/connect.html", context)
