"""Refuse to delete or disconnect a protected cluster."""

from clusters.core.errors import ConflictError
from clusters.core.names import is_dns_label
from clusters.core.text import say
from clusters.models.cluster import Cluster


def require_unprotected(name: str) -> None:
    """Raise ConflictError if the cluster is protected. An unknown name passes.

    `Operation.open_for` calls it for every kind that `removes` its cluster. Call it
    earlier to refuse before a prompt or a form.
    """
    rows = Cluster.objects.filter(name=name, is_protected=True)
    if is_dns_label(name) and rows.exists():
        raise protected_error(name)


def protected_error(name: str) -> ConflictError:
    return ConflictError(
        say("{name} is protected: it cannot be deleted or disconnected.", name=name),
        code="cluster_protected",
        advice=say(
            "To go ahead, first remove the protection (etcdpanel cluster unprotect "
            "{name}).",
            name=name,
        ),
    )
