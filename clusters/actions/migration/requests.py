"""Rehearse, carry out, read and end a migration."""

from collections.abc import Sequence

from clusters.actions.keyspace.client import find_authorized
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.models import Operation
from clusters.queries.migration.views import (
    MigrationView,
    get_migration,
    migration_view,
)


def read_migration(actor: Actor, name: str) -> MigrationView:
    """Return the migration of a source or target. It names keys, as a listing does."""
    find_authorized(actor, name, AccessLevel.VIEW)
    row = get_migration(name)
    for cluster in filter(None, (row.source, row.target)):
        authorize(actor, AccessLevel.VIEW, cluster=cluster)
    return migration_view(row)


@action("migration.rehearse", Policy.CHANGE_PANEL, cluster="name", target="target")
def rehearse_migration(actor: Actor, name: str, target: str) -> Operation:
    """Copy and verify the serving source `name`. Neither cluster is changed."""
    raise NotImplementedError


@action("migration.cut_over", Policy.CHANGE_PANEL, cluster="name", target="target")
def migrate_cluster(
    actor: Actor,
    name: str,
    target: str,
    *,
    confirm: str,
    accept: Sequence[str] = (),
    client_ports: Sequence[int] = (),
) -> Operation:
    """Replace the target's data with that of the source `name`, once it is unchanging.

    `confirm` is the target's name. With `client_ports`, its members take these ports.
    """
    raise NotImplementedError


@action("migration.end", Policy.CHANGE_PANEL, cluster="name")
def end_migration(actor: Actor, name: str) -> None:
    """Forget the migration of a source or target. Neither cluster is changed."""
    raise NotImplementedError
