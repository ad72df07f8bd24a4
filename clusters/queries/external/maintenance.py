"""The permission to maintain an external cluster."""

from dataclasses import dataclass
from datetime import datetime

from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import ExternalCluster
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.codes import format_actor

_MAX_CHANGES = 20


@dataclass(frozen=True, kw_only=True, slots=True)
class MaintenanceChangeRow:
    """One time that maintenance was allowed or withdrawn."""

    allowed: bool
    actor: str
    via: str
    at: datetime


@dataclass(frozen=True, kw_only=True, slots=True)
class MaintenanceView:
    """Whether maintenance is allowed, and the latest changes, newest first."""

    allowed: bool
    changes: tuple[MaintenanceChangeRow, ...]


def maintenance_view(name: str) -> MaintenanceView:
    """Return the permission; ConflictError for a managed cluster."""
    external = find_maintainable(name)
    changes = (
        MaintenanceChangeRow(
            allowed=change.is_allowed,
            actor=format_actor(change.actor_name),
            via=change.via,
            at=change.at,
        )
        for change in external.maintenance_changes.all()[:_MAX_CHANGES]
    )
    return MaintenanceView(allowed=external.allows_maintenance, changes=tuple(changes))


def find_maintainable(name: str) -> ExternalCluster:
    cluster = find_cluster(name)
    if cluster.is_managed:
        raise ConflictError(
            say(
                "{name} is a managed cluster, so maintenance is always allowed.",
                name=name,
            ),
            code="cluster_not_external",
        )
    return cluster.external
