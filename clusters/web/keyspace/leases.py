"""The content of the Leases page."""

from typing import Any

from django.http import HttpRequest, QueryDict
from django.utils.translation import gettext_lazy as _

from clusters.actions.keyspace.listing import list_leases
from clusters.core.keyspace.lease_query import LeaseQuery
from clusters.core.keyspace.leases import normalize_lease, revoke_arguments
from clusters.core.keyspace.limits import MAX_TTL_SECONDS
from clusters.core.keyspace.parameters import field_error
from clusters.core.quantities import parse_integer
from clusters.core.text import say
from clusters.web.responses import get_actor
from clusters.web.tags import format_duration

_SORTS = {
    "id": _("Lease ID"),
    "-granted_ttl": _("Longest TTL"),
    "granted_ttl": _("Shortest TTL"),
    "-ttl": _("Most time left"),
    "ttl": _("Least time left"),
    "-key_count": _("Most keys"),
    "key_count": _("Fewest keys"),
}


def form_context(request: HttpRequest, _name: str) -> dict[str, Any]:
    """Return what the filters need, which are also shown after a failure."""
    return {"sorts": _SORTS, "key_filter": request.GET.get("keys")}


def content(request: HttpRequest, name: str) -> dict[str, Any]:
    """List a page of leases, or only the one in `lease`."""
    given, wanted = request.GET, request.GET.get("lease", "")
    query = LeaseQuery(
        id=normalize_lease(wanted).zfill(16) if wanted else given.get("id", "").strip(),
        key_prefix=given.get("key_prefix", ""),
        keys=given.get("keys") or "any",
        min_ttl=_read_ttl(given, "min_ttl"),
        max_ttl=_read_ttl(given, "max_ttl"),
        sort=given.get("sort") or "id",
    )
    cursor = given.get("cursor", "")
    page = list_leases(get_actor(request), name, cursor=cursor, query=query)
    rows = [
        {
            "lease": lease,
            "time_left": format_duration(lease.ttl),
            "granted": format_duration(lease.granted_ttl),
            "more": lease.key_count - len(lease.keys),
        }
        for lease in page.leases
    ]
    revoke = revoke_arguments(page.leases[0].id) if wanted and rows else ""
    return {"rows": rows, "page": page, "next": page.cursor, "revoke": revoke}


def _read_ttl(given: QueryDict, name: str) -> int:
    seconds = parse_integer(given.get(name) or "0")
    if seconds is None or not 0 <= seconds <= MAX_TTL_SECONDS:
        text = say(
            "The minimum and the maximum TTL are whole seconds, from 0 to {high}.",
            high=MAX_TTL_SECONDS,
        )
        raise field_error(name, "invalid", text)
    return seconds
