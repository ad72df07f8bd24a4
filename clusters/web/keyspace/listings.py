"""The content of the pages that list keys and sizes."""

from typing import Any

from django.http import HttpRequest

from clusters.actions.backups.past_keys import can_undo_delete
from clusters.actions.keyspace.listing import list_keys, measure_space
from clusters.core.keyspace.cursor import PageCursor
from clusters.core.keyspace.encoding import NUL, key_from_text
from clusters.core.keyspace.parameters import ListDetails
from clusters.core.keyspace.results import KeyPage
from clusters.queries.key_access import key_writes_view
from clusters.web.keyspace import analysis
from clusters.web.keyspace.links import breadcrumbs
from clusters.web.keyspace.parameters import number_param
from clusters.web.responses import get_actor

# Each takes a request to etcd.
_MAX_OPENED_FOLDERS = 8


def browse(request: HttpRequest, name: str) -> dict[str, Any]:
    """List the current keys, or those at `revision` unless it is compacted.

    A lone folder is opened, unless the user went up to its parent or deleted from it.
    """
    query, actor = request.GET.copy(), get_actor(request)
    revision = number_param(query, "revision")
    page = _list_page(request, name, query.get("prefix", ""), revision)
    stays = any(query.get(each) for each in ("stay", "cursor", "deleted", "before"))
    for _ in range(0 if stays else _MAX_OPENED_FOLDERS):
        if page.cursor or [entry.is_folder for entry in page.entries] != [True]:
            break
        query["prefix"] = page.entries[0].key
        page = _list_page(request, name, page.entries[0].key, revision)
    prefix, before = query.get("prefix", ""), number_param(query, "before")
    deleted = query.get("deleted", "")
    return {
        "page": page,
        "query": query,
        "prefix": prefix,
        "crumbs": breadcrumbs(prefix, query.get("separator")),
        "can_select": not (revision or actor.is_viewer)
        and key_writes_view(name).allowed,
        "asked_revision": revision,
        "at_revision": revision if revision == page.revision else 0,
        "before_delete": before,
        "can_undo": before and can_undo_delete(actor, name, deleted, before + 1),
    }


def _list_page(request: HttpRequest, name: str, prefix: str, revision: int) -> KeyPage:
    actor, cursor = get_actor(request), request.GET.get("cursor", "")
    if revision and not cursor:
        cursor = PageCursor(revision, 0, key_from_text(prefix) or NUL).encode()
    return list_keys(
        actor,
        name,
        prefix,
        cursor=cursor,
        separator=request.GET.get("separator"),
        details=ListDetails.SIZES if actor.is_viewer else ListDetails.PREVIEWS,
    )


def space(request: HttpRequest, name: str) -> dict[str, Any]:
    """Measure the current values. Links keep `prefix`, which selects this view."""
    if analysis.is_shown(request):
        return {}
    prefix, separator = request.GET.get("prefix", ""), request.GET.get("separator")
    query = request.GET.copy()
    query["prefix"] = prefix
    return {
        "usage": measure_space(get_actor(request), name, prefix, separator=separator),
        "query": query,
    }
