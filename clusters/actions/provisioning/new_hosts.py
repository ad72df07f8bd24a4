"""Wait for the first check of a new host, which tells which releases it has."""

from django.db import connection

from clusters.actions.waiting import wait_until
from clusters.core.etcd.releases import known_version
from clusters.core.names import is_dns_label
from clusters.core.request import ClusterRequest
from clusters.models import Host

FIRST_CHECK_SECONDS = 10.0


def await_host_releases(request: ClusterRequest) -> None:
    """Wait for the request's hosts if the panel is to choose the version.

    A transaction does not wait: on SQLite, it keeps the check from being stored.
    """
    if known_version(request.version) or connection.in_atomic_block:
        return
    names = [name for name in request.hosts if is_dns_label(name)]
    unchecked = Host.objects.filter(name__in=names, observation=None)
    wait_until(lambda: not unchecked.exists(), FIRST_CHECK_SECONDS)
