"""The content of the pages that list keys, leases and sizes."""

from typing import Any

from django.http import HttpRequest

from clusters.actions.keyspace.listing import list_keys, list_leases, measure_space
from clusters.core.keyspace.cursor import PageCursor
from clusters.core.keyspace.encoding import NUL
from clusters.core.keyspace.parameters import ListDetails, parse_prefix
from clusters.queries.key_access import key_writes_view
from clusters.web.keyspace.parameters import number_param
from clusters.web.responses import get_actor
from clusters.web.tags import format_duration


def browse(request: HttpRequest, name: str) -> dict[str, Any]:
    """List the current keys, or those at `revision` unless it is compacted."""
    prefix, cursor = request.GET.get("prefix", ""), request.GET.get("cursor", "")
    revision = number_param(request.GET, "revision")
    if revision and not cursor:
        cursor = PageCursor(revision, 0, parse_prefix(prefix) or NUL).encode()
    actor = get_actor(request)
    page = list_keys(
        actor,
        name,
        prefix,
        cursor=cursor,
        separator=request.GET.get("separator"),
        details=ListDetails.SIZES if actor.is_viewer else ListDetails.PREVIEWS,
    )
    return {
        "page": page,
        "can_select": not (revision or actor.is_viewer)
        and key_writes_view(name).allowed,
        "asked_revision": revision,
        "at_revision": revision if revision == page.revision else 0,
        "before_delete": number_param(request.GET, "before"),
    }


def space(request: HttpRequest, name: str) -> dict[str, Any]:
    prefix, separator = request.GET.get("prefix", ""), request.GET.get("separator")
    return {
        "usage": measure_space(get_actor(request), name, prefix, separator=separator)
    }


def leases(request: HttpRequest, name: str) -> dict[str, Any]:
    """List a page of leases, or only the one in `lease`."""
    wanted = request.GET.get("lease", "")
    cursor = wanted or request.GET.get("cursor", "")
    page = list_leases(get_actor(request), name, cursor=cursor)
    rows = [
        {
            "lease": lease,
            "time_left": format_duration(lease.ttl),
            "granted": format_duration(lease.granted_ttl),
            "more": lease.key_count - len(lease.keys),
        }
        for lease in page.leases
        if wanted in {"", lease.id}
    ]
    return {"rows": rows, "total": page.total, "next": "" if wanted else page.cursor}
