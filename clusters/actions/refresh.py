"""Refresh a cluster's observation before validating a request against it."""

import time

from django.db import connection
from django.db.models.functions import Now

from clusters.actions.enqueue import enqueue_cluster_check, has_external_broker
from clusters.actions.submission import get_active_operation
from clusters.actions.waiting import wait_until
from clusters.models import Cluster, Observation

# An observation takes about one second when members do not answer.
TIMEOUT_SECONDS = 10.0
# The health monitor is asked as well, because the task may be waiting for a busy pool.
REQUEST_SECONDS = 1.5


def refresh_observation(name: str) -> bool:
    """Wait for an observation of the cluster that began after this call.

    Returns False if none arrives in time. The caller then decides on the stored
    observation, and the operation's own checks are what protects the cluster.

    Call it outside a transaction: on SQLite, one would block the worker's write.
    """
    if connection.in_atomic_block or not has_external_broker():
        return False
    running = get_active_operation(name)
    if running is not None and running.rules.pauses_health_checks:
        return False
    found = Cluster.objects.filter(name=name).values_list("pk", Now()).first()
    if found is None or not enqueue_cluster_check(found[0]):
        return False
    cluster_id, now = found
    deadline = time.monotonic() + TIMEOUT_SECONDS

    def is_fresh() -> bool:
        return Observation.began_at(cluster_id) >= float(now.timestamp())

    while not wait_until(is_fresh, min(REQUEST_SECONDS, deadline - time.monotonic())):
        if time.monotonic() >= deadline:
            return False
        Cluster.objects.filter(pk=cluster_id).update(next_check_at=None)
    return True
