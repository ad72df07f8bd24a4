"""Find an operation or a snapshot by ID, ID prefix or cluster name."""

import re
import uuid
from typing import Any

from django.db.models import QuerySet

from clusters.core.backups.manifest import SnapshotReason
from clusters.core.errors import Problem, SpecError
from clusters.core.text import Text, say
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.snapshot import IS_BACKUP, ORDER, of_last_cluster
from clusters.queries.snapshot_losses import find_last_before_reset

ID_PREFIX = re.compile(r"[0-9a-f][0-9a-f-]{3,35}")


def find_operation(reference: str, *, scope: ClusterScope = ALL_CLUSTERS) -> uuid.UUID:
    """Find an operation by ID, a prefix of 4 or more characters, or cluster name.

    A cluster name means its newest operation, which is the running one if there is one.
    """
    operations = scope.filter_operations(Operation.objects.all())
    found = ids_with_prefix(operations, reference)
    if len(found) > 1:
        raise _operation_error(
            say(
                "Several operation IDs begin with {id}. Enter more characters.",
                id=reference,
            )
        )
    if not found:
        named = operations.filter(cluster_name=reference)
        newest = named.order_by("-created_at", "-pk")
        found = list(newest.values_list("pk", flat=True)[:1])
    if not found:
        raise _operation_error(
            say(
                "There is no operation {id}, and no cluster of that name.", id=reference
            )
        )
    return found[0]


def find_snapshot(
    reference: str, *, by_cluster: bool = True, scope: ClusterScope = ALL_CLUSTERS
) -> uuid.UUID:
    """Find a snapshot by ID or ID prefix; a cluster name means its newest one."""
    snapshots = scope.filter(Snapshot.objects.filter(deleted_at=None), "cluster_uuid")
    found = ids_with_prefix(snapshots, reference)
    if not found and by_cluster:
        found = _newest_snapshot(snapshots, reference)
    if len(found) == 1:
        return found[0]
    text = say("There is no snapshot {id}.", id=reference)
    if by_cluster and _is_cluster(reference, scope):
        text = say("{name} has no snapshots yet.", name=reference)
    if found:
        text = say(
            "Several snapshot IDs begin with {id}. Enter more characters.", id=reference
        )
    problem = Problem(field="snapshot", code="no_such_snapshot", text=text)
    raise SpecError([problem])


def find_snapshot_to_restore(
    reference: str, *, scope: ClusterScope = ALL_CLUSTERS
) -> uuid.UUID:
    """Like `find_snapshot`, but a name never selects data that went back."""
    found = find_snapshot(reference, scope=scope)
    row = Snapshot.objects.get(pk=found)
    if row.cluster_name == reference and (before := find_last_before_reset(row)):
        text = say(
            "The newest snapshot of {name}, {id}, was taken after its data went back. "
            "The last one before that is {before}. Give the ID of the one to restore.",
            name=reference,
            id=str(found)[:8],
            before=str(before.pk)[:8],
        )
        code = "snapshot_after_reset"
        raise SpecError([Problem(field="snapshot", code=code, text=text)])
    return found


def find_optional_snapshot(reference: str | None, scope: ClusterScope) -> str:
    """Return the ID that an ID or its prefix means, or "" without one."""
    return (
        str(find_snapshot(reference, by_cluster=False, scope=scope))
        if reference
        else ""
    )


def find_history(reference: str, *, scope: ClusterScope) -> tuple[str, str]:
    """Return a cluster's name and, for an ID, the snapshot that selects its history."""
    named = scope.filter(
        Snapshot.objects.filter(cluster_name=reference), "cluster_uuid"
    )
    if _is_cluster(reference, scope) or named.filter(deleted_at=None).exists():
        return reference, ""
    row = Snapshot.objects.get(pk=find_snapshot(reference, scope=scope))
    return row.cluster_name, str(row.pk)


def _is_cluster(name: str, scope: ClusterScope) -> bool:
    return scope.filter(Cluster.objects.filter(name=name), "pk").exists()


def _newest_snapshot(snapshots: QuerySet[Snapshot], name: str) -> list[uuid.UUID]:
    """Return the newest snapshot, never that of a former cluster if the name is
    reused.
    """
    named = snapshots.filter(IS_BACKUP, cluster_name=name)
    named = named.order_by(ORDER.desc(), "-pk")
    cluster = Cluster.objects.filter(name=name).first()
    own = (
        named.filter(cluster_uuid=str(cluster.pk))
        if cluster
        else of_last_cluster(named)
    )
    # Safety snapshots come last, or repeating a restore would undo it.
    rows = own.values_list("pk", "manifest__reason")
    ranks = {SnapshotReason.AFTER_RESTORE: 1, SnapshotReason.BEFORE_RESTORE: 2}
    found = [pk for pk, _ in sorted(rows, key=lambda row: ranks.get(row[1], 0))[:1]]
    if not found:
        refuse_earlier_cluster(named, name, "snapshot")
    return found


def refuse_earlier_cluster(
    snapshots: QuerySet[Snapshot], name: str, field: str
) -> None:
    """For a cluster without snapshots, name one of an earlier cluster if any."""
    if other := snapshots.filter(cluster_name=name).first():
        text = say(
            "The cluster {name} has no snapshot yet. Snapshot {id} belongs to an "
            "earlier cluster of that name; give its ID to use it.",
            name=name,
            id=str(other.pk)[:8],
        )
        raise SpecError([Problem(field=field, code="no_such_snapshot", text=text)])


def ids_with_prefix(rows: QuerySet[Any], prefix: str) -> list[uuid.UUID]:
    """Return at most two IDs that begin with a prefix of 4 or more characters."""
    if not ID_PREFIX.fullmatch(prefix.lower()):
        return []
    found = rows.filter(pk__startswith=prefix.lower())
    return list(found.values_list("pk", flat=True)[:2])


def _operation_error(text: Text) -> SpecError:
    problem = Problem(field="operation", code="no_such_operation", text=text)
    return SpecError([problem])
