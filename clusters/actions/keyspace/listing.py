"""List keys, leases and sizes. Without previews, viewers may read them.

Keys, prefixes and separators are in the text form of `core.keyspace.encoding`.
A separator of None is detected.
"""

from clusters.actions.audit import record
from clusters.actions.key_requests import find_authorized, request_once
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.keyspace.cursor import PageCursor, invalid_cursor_error
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.lease_query import ALL_LEASES, LeaseQuery
from clusters.core.keyspace.leases import LEASE_ID, normalize_lease
from clusters.core.keyspace.limits import MAX_PAGE_SIZE, PAGE_SIZE
from clusters.core.keyspace.parameters import ListDetails, check_number, parse_prefix
from clusters.core.keyspace.results import KeyPage, LeasePage, PrefixCount, SpaceUsage
from clusters.core.keyspace.wire import KeyRequest

_PREVIEW = "key.preview"


def list_keys(
    actor: Actor,
    name: str,
    prefix: str = "",
    *,
    cursor: str = "",
    limit: int = PAGE_SIZE,
    separator: str | None = "/",
    details: str = ListDetails.NONE,
) -> KeyPage:
    """Return the keys and folders under a prefix; without a separator, all its keys.

    Previews need the Operator role, and are audited.
    """
    if details == ListDetails.PREVIEWS:
        authorize_previews(actor, name, prefix)
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    start = key_from_text(prefix)  # a listed folder can exceed the limit of keys
    PageCursor.parse(cursor, start)
    page = request_once(
        cluster,
        KeyRequest.LIST,
        KeyPage,
        prefix=start,
        separator=_parse_separator(separator),
        limit=check_number(limit, "limit", low=1, high=MAX_PAGE_SIZE),
        cursor=cursor,
        details=details,
    )
    if count := sum(entry.preview is not None for entry in page.entries):
        shown = {"revision": page.revision, "count": count}
        record(actor, _PREVIEW, cluster=cluster, target=page.prefix, new=shown)
    return page


@action(_PREVIEW, Policy.READ_VALUES, cluster="name", target="prefix")
def authorize_previews(actor: Actor, name: str, prefix: str) -> None:
    """Do nothing but enforce the policy, and record a refusal."""


def _parse_separator(separator: str | None) -> bytes | None:
    return None if separator is None else parse_prefix(separator, "separator")


def count_prefix(actor: Actor, name: str, prefix: str) -> PrefixCount:
    """Return the count and the revision that `delete_prefix` needs."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    start = parse_prefix(prefix)
    return request_once(cluster, KeyRequest.COUNT, PrefixCount, prefix=start)


def list_leases(
    actor: Actor, name: str, *, cursor: str = "", query: LeaseQuery = ALL_LEASES
) -> LeasePage:
    """Return a page of leases. In the order of IDs, the cursor is the first one."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    if cursor and not LEASE_ID.fullmatch(cursor := normalize_lease(cursor)):
        raise invalid_cursor_error()
    query.validate()
    return request_once(
        cluster, KeyRequest.LEASES, LeasePage, cursor=cursor, query=query
    )


def measure_space(
    actor: Actor, name: str, prefix: str = "", *, separator: str | None = "/"
) -> SpaceUsage:
    """Return the largest folders and keys under a prefix; this can take 10 seconds."""
    return request_once(
        find_authorized(actor, name, AccessLevel.VIEW),
        KeyRequest.SPACE,
        SpaceUsage,
        prefix=parse_prefix(prefix),
        separator=_parse_separator(separator),
    )
