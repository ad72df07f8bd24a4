"""What is known about an external cluster when its maintenance is planned."""

from clusters.core.health.status import MemberStatus
from clusters.core.members.validation import ObservedMembers
from clusters.core.spec import ClusterSpec, Role
from clusters.models import Cluster
from clusters.queries.members.rows import member_rows


def observed_external_members(cluster: Cluster, spec: ClusterSpec) -> ObservedMembers:
    """Return the voters that served at the last check, if that was recent."""
    rows = [
        row
        for row in member_rows(cluster, spec)
        if row.condition == MemberStatus.STARTED and row.role == Role.VOTER
    ]
    serving = frozenset(row.name for row in rows)
    leader = next((row.name for row in rows if row.is_leader), "")
    releases = frozenset(row.version for row in rows if row.version)
    return ObservedMembers(
        serving=serving, running=serving, leader=leader, releases=releases
    )
