"""What the panel may do to an external cluster, and the errors for the rest."""

from clusters.core.errors import ConflictError
from clusters.core.operations.kinds import ExternalUse
from clusters.core.text import say

NOT_MANAGED = "cluster_not_managed"
MAINTENANCE_NOT_ALLOWED = "maintenance_not_allowed"


def find_refusal(
    name: str, use: ExternalUse, *, allows_maintenance: bool
) -> ConflictError | None:
    """Return the error that refuses an action on this external cluster, if any."""
    if use == ExternalUse.NEVER:
        return not_managed_error(name)
    if use == ExternalUse.MAINTENANCE and not allows_maintenance:
        return maintenance_not_allowed_error(name)
    return None


def not_managed_error(name: str) -> ConflictError:
    return ConflictError(
        say(
            "{name} is an external cluster. This applies only to clusters that the "
            "panel runs.",
            name=name,
        ),
        code=NOT_MANAGED,
        advice=say(
            "Use the tool that installed the cluster, or move it under management "
            "with `etcdpanel migration prepare`. For a member that is down or a lost "
            "quorum, see `etcdpanel cluster repair-commands {name}`.",
            name=name,
        ),
    )


def maintenance_not_allowed_error(name: str) -> ConflictError:
    return ConflictError(
        say("{name} is read-only: maintenance is not allowed.", name=name),
        code=MAINTENANCE_NOT_ALLOWED,
        advice=say(
            "Allow it on the cluster's Settings tab, or with etcdpanel maintenance "
            "allow {name}.",
            name=name,
        ),
    )
