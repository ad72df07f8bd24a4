"""Count a cluster's keys for a preview or after a write, without failing either."""

import logging

from django.db import Error as DatabaseError

from clusters.actions.key_requests import request_briefly
from clusters.actions.lookup import find_cluster
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.keyspace.results import PrefixCount
from clusters.core.keyspace.wire import KeyRequest
from clusters.models import Cluster, MetricScrape

log = logging.getLogger(__name__)


def count_keys_now(actor: Actor, name: str) -> int | None:
    """Return the number from a linearizable read, or None if there is no answer.

    It names no key, so a viewer may have it even of a discovery store.
    """
    authorize(actor, AccessLevel.VIEW, cluster=name)
    cluster = find_cluster(name)
    found = request_briefly(cluster, KeyRequest.COUNT, PrefixCount, prefix=b"")
    return found.count if found else None


def count_after_request(cluster: Cluster) -> None:
    """Store the number of keys, for which Overview would otherwise await a scrape."""
    found = request_briefly(cluster, KeyRequest.COUNT, PrefixCount, prefix=b"")
    revision, keys = (found.revision, found.count) if found else (0, None)
    try:
        MetricScrape.store_counts(cluster, revision, keys=keys)
    except DatabaseError as error:  # etcd has applied the write
        log.warning("The keys of %s were not recounted: %s", cluster.name, error)
