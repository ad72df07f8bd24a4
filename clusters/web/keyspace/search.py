"""Search keys. The page's script repeats the request to show matches as they come."""

from dataclasses import asdict
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils.text import Truncator
from django.views.decorators.debug import sensitive_post_parameters, sensitive_variables
from django.views.decorators.http import require_http_methods

from clusters.actions.keyspace.search import search_keys
from clusters.core.errors import PanelError
from clusters.core.keyspace.limits import SEARCH_SECONDS
from clusters.core.keyspace.parameters import KeySearch
from clusters.core.keyspace.results import KeyMatch
from clusters.queries.key_access import key_writes_view
from clusters.web.keyspace.errors import handle_key_errors
from clusters.web.keyspace.forms import render_form
from clusters.web.keyspace.highlighting import highlight, split_at_match
from clusters.web.keyspace.links import prefix_url
from clusters.web.responses import get_actor, is_partial_request

_PROGRESS_SECONDS = 1
_NAME_LENGTH = 200


@sensitive_variables()
@sensitive_post_parameters()
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def search(request: HttpRequest, name: str) -> HttpResponse:
    """Find `text` in names or values, or else both `name` and `value`."""
    is_writable, actor = key_writes_view(name).allowed, get_actor(request)
    if request.method != "POST":
        return redirect(prefix_url(name))
    prefix, part, value, cursor = (
        request.POST.get(f, "") for f in ("prefix", "name", "value", "cursor")
    )
    if text := request.POST.get("text", ""):
        part, value = text, "" if actor.is_viewer else text
    is_partial = is_partial_request(request)
    wanted = KeySearch(
        seconds=_PROGRESS_SECONDS if is_partial else SEARCH_SECONDS,
        prefix=prefix,
        name=part,
        value=value,
        match_either=bool(text),
        cursor=cursor,
    )
    context: dict[str, Any] = {
        "text": part or value,
        "prefix": wanted.prefix,
        "back": prefix_url(name, wanted.prefix),
        "can_select": is_writable and not actor.is_viewer,
    }
    template = "keys/_matches.html" if is_partial else "keys/search.html"
    try:
        found = search_keys(actor, name, wanted)
    except PanelError as error:
        return render_form(request, name, template, context, error)
    context |= {"found": found, "rows": [_row(each, wanted) for each in found.results]}
    return render_form(request, name, template, context)


def _row(match: KeyMatch, wanted: KeySearch) -> dict[str, Any]:
    return asdict(match) | {
        "marked_name": highlight(Truncator(match.key).chars(_NAME_LENGTH), wanted.name),
        "excerpt": split_at_match(match.preview or "", wanted.value),
    }
