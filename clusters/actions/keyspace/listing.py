"""List keys, leases and sizes. These show no values, so viewers may read them.

Keys, prefixes and separators are in the text form of `core.keyspace.encoding`.
"""

from clusters.actions.keyspace.client import find_authorized, request_once
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.keyspace.cursor import PageCursor, invalid_cursor_error
from clusters.core.keyspace.leases import LEASE_ID
from clusters.core.keyspace.limits import MAX_PAGE_SIZE, PAGE_SIZE
from clusters.core.keyspace.parameters import check_number, parse_prefix
from clusters.core.keyspace.results import KeyPage, LeasePage, PrefixCount, SpaceUsage
from clusters.core.keyspace.wire import KeyRequest


def list_keys(
    actor: Actor,
    name: str,
    prefix: str = "",
    *,
    cursor: str = "",
    limit: int = PAGE_SIZE,
    separator: str = "/",
) -> KeyPage:
    """Return the keys and folders under a prefix; without a separator, all its keys."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    start = parse_prefix(prefix)
    PageCursor.parse(cursor, start)
    return request_once(
        cluster,
        KeyRequest.LIST,
        KeyPage,
        prefix=start,
        separator=parse_prefix(separator, "separator"),
        limit=check_number(limit, "limit", low=1, high=MAX_PAGE_SIZE),
        cursor=cursor,
    )


def count_prefix(actor: Actor, name: str, prefix: str) -> PrefixCount:
    """Return the count and the revision that `delete_prefix` needs."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    start = parse_prefix(prefix)
    return request_once(cluster, KeyRequest.COUNT, PrefixCount, prefix=start)


def list_leases(actor: Actor, name: str, *, cursor: str = "") -> LeasePage:
    """Return a page of leases. The cursor is the ID of the first one."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    if cursor and not LEASE_ID.fullmatch(cursor):
        raise invalid_cursor_error()
    return request_once(cluster, KeyRequest.LEASES, LeasePage, cursor=cursor)


def measure_space(
    actor: Actor, name: str, prefix: str = "", *, separator: str = "/"
) -> SpaceUsage:
    """Return the largest folders and keys under a prefix; this can take 10 seconds."""
    return request_once(
        find_authorized(actor, name, AccessLevel.VIEW),
        KeyRequest.SPACE,
        SpaceUsage,
        prefix=parse_prefix(prefix),
        separator=parse_prefix(separator, "separator"),
    )
