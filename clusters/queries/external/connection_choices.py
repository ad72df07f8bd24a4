"""What the forms and commands for an external cluster's connection start from."""

from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import Host
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.external.details import ExternalView, external_view


def cluster_connection(name: str) -> ExternalView | None:
    """Return a cluster's connection, or None if it is managed; NotFoundError."""
    return external_view(find_cluster(name))


def require_connection(name: str) -> ExternalView:
    """Return an external cluster's connection; ConflictError for a managed cluster."""
    connection = cluster_connection(name)
    if connection is None:
        text = say(
            "{name} is managed by the panel, not an external cluster.", name=name
        )
        raise ConflictError(text, code="cluster_not_external")
    return connection


def connection_generation(name: str) -> int:
    """Return the generation, which a form sends back so that a stale one is refused."""
    return find_cluster(name).generation


def tunnel_hosts() -> list[str]:
    """Return the names of the hosts that the panel logs in to over SSH."""
    return [host.name for host in Host.objects.all() if host.uses_ssh]
