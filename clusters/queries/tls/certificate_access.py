"""Whether etcd's authentication lets a client certificate do anything."""

from clusters.core.auth.access_warnings import certificate_warnings
from clusters.core.auth.state import AuthState
from clusters.core.errors import Problem
from clusters.queries.authentication import (
    cluster_clients,
    is_auth_enabled,
    last_known_auth,
)


def find_certificate_warnings(
    cluster: str, name: str, *, for_gateway: bool
) -> list[Problem]:
    """Judge by the last known users."""
    if not is_auth_enabled(cluster):
        return []
    state, _seen_at = last_known_auth(cluster) or (AuthState(), None)
    clients = cluster_clients(cluster)
    return list(certificate_warnings(name, clients, state, for_gateway=for_gateway))
