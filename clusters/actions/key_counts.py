"""Count a cluster's keys for a preview, which must not wait long or fail."""

from clusters.actions.key_requests import request_briefly
from clusters.actions.lookup import find_cluster
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.keyspace.results import PrefixCount
from clusters.core.keyspace.wire import KeyRequest


def count_keys_now(actor: Actor, name: str) -> int | None:
    """Return the number from a linearizable read, or None if there is no answer.

    It names no key, so a viewer may have it even of a discovery store.
    """
    authorize(actor, AccessLevel.VIEW, cluster=name)
    cluster = find_cluster(name)
    found = request_briefly(cluster, KeyRequest.COUNT, PrefixCount, prefix=b"")
    return found.count if found else None
