"""The content of the pages that list keys, leases and sizes."""

from typing import Any

from django.http import HttpRequest

from clusters.actions.keyspace.listing import list_keys, list_leases, measure_space
from clusters.web.responses import get_actor
from clusters.web.tags import format_duration


def browse(request: HttpRequest, name: str) -> dict[str, Any]:
    prefix, cursor = request.GET.get("prefix", ""), request.GET.get("cursor", "")
    return {"page": list_keys(get_actor(request), name, prefix, cursor=cursor)}


def space(request: HttpRequest, name: str) -> dict[str, Any]:
    prefix = request.GET.get("prefix", "")
    return {"usage": measure_space(get_actor(request), name, prefix)}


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
