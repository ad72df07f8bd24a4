"""Search keys by a part of their name or value. The text is never recorded."""

from django.views.decorators.debug import sensitive_variables

from clusters.actions.audit import record
from clusters.actions.key_requests import find_authorized, request_once
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.keyspace import limits
from clusters.core.keyspace.cursor import ScanPosition
from clusters.core.keyspace.encoding import key_from_text, key_to_text
from clusters.core.keyspace.parameters import (
    KeySearch,
    check_number,
    field_error,
    parse_prefix,
)
from clusters.core.keyspace.results import SearchPage
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.text import say
from clusters.models import Cluster


@sensitive_variables()
def search_keys(actor: Actor, name: str, search: KeySearch) -> SearchPage:
    """Return the next matches. Viewers may search names."""
    if search.value:
        return search_values(actor, name, search)
    return _search(find_authorized(actor, name, AccessLevel.VIEW), search)


@sensitive_variables()
@action("key.search", Policy.READ_VALUES, cluster="name", target="search.prefix")
def search_values(actor: Actor, name: str, search: KeySearch) -> SearchPage:
    cluster = find_cluster(name)
    page = _search(cluster, search)
    details = {"revision": page.revision, "matches": len(page.results)}
    target = key_to_text(key_from_text(search.prefix))
    record(actor, cluster=cluster, target=target, new=details)
    return page


@sensitive_variables()
def _search(cluster: Cluster, search: KeySearch) -> SearchPage:
    prefix = parse_prefix(search.prefix)
    ScanPosition.parse(search.cursor, prefix)
    value = search.value.encode(errors="replace")
    if not (search.name or value):
        text = say("Enter a part of a name or of a value.")
        raise field_error("name", "required", text)
    if len(value) > limits.MAX_SEARCH_BYTES:
        text = say("Use at most {count} bytes.", count=limits.MAX_SEARCH_BYTES)
        raise field_error("value", "max_length", text)
    parse_prefix(search.name, "name")
    check_number(search.limit, "limit", low=1, high=limits.MAX_PAGE_SIZE)
    check_number(search.seconds, "seconds", high=limits.SEARCH_SECONDS)
    return request_once(
        cluster, KeyRequest.SEARCH, SearchPage, prefix=prefix, search=search
    )
