"""Search keys. The page's script repeats the request to show matches as they come."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables
from django.views.decorators.http import require_http_methods

from clusters.actions.keyspace.search import search_keys
from clusters.core.errors import PanelError
from clusters.core.keyspace.limits import SEARCH_SECONDS
from clusters.core.keyspace.parameters import KeySearch
from clusters.queries.key_access import key_writes_view
from clusters.web.keyspace.errors import handle_key_errors
from clusters.web.keyspace.forms import render_form
from clusters.web.keyspace.links import prefix_url
from clusters.web.responses import get_actor, is_partial_request

_PROGRESS_SECONDS = 1


@sensitive_variables()
@sensitive_post_parameters()
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def search(request: HttpRequest, name: str) -> HttpResponse:
    is_writable, actor = key_writes_view(name).allowed, get_actor(request)
    if request.method != "POST":
        return redirect(prefix_url(name))
    prefix, part, value, cursor = (
        request.POST.get(f, "") for f in ("prefix", "name", "value", "cursor")
    )
    is_partial = is_partial_request(request)
    wanted = KeySearch(
        seconds=_PROGRESS_SECONDS if is_partial else SEARCH_SECONDS,
        prefix=prefix,
        name=part,
        value=value,
        cursor=cursor,
    )
    context: dict[str, Any] = {
        "search": wanted,
        "prefix": wanted.prefix,
        "back": prefix_url(name, wanted.prefix),
        "can_select": is_writable and not actor.is_viewer,
    }
    template = "keys/_matches.html" if is_partial else "keys/search.html"
    try:
        context["found"] = search_keys(actor, name, wanted)
    except PanelError as error:
        return render_form(request, name, template, context, error)
    return render_form(request, name, template, context)
