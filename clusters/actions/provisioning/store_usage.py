"""Protect a discovery store while a cluster is bootstrapping from it."""

from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.queries.discovery.stores import dependent_clusters


def require_store_unused(name: str) -> None:
    """Raise ConflictError while a bootstrap needs the store."""
    clusters = dependent_clusters(name)
    if clusters:
        raise ConflictError(
            say(
                "Members of {clusters} are currently registering in {name}.",
                clusters=", ".join(clusters),
                name=name,
            ),
            code="store_needed",
            advice=say("Wait until they have formed a cluster, or cancel the create."),
            extra={"clusters": list(clusters)},
        )
