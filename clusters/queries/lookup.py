"""Find an operation or a snapshot by ID, ID prefix or cluster name."""

import re
import uuid
from typing import Any

from django.db.models import Q, QuerySet

from clusters.core.backups.named_snapshot import find_last_before_reset, find_named
from clusters.core.errors import Problem, SpecError, advisory_problem, field_error
from clusters.core.text import Text, join_sentences, say
from clusters.models import Cluster, Destination, Operation, Snapshot
from clusters.models.backups.history import load_history
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.operation import FAILED_STATES, FOLLOWS_WRITES
from clusters.models.snapshot import IS_BACKUP, of_last_cluster
from clusters.queries.advisory import report_advisory
from clusters.queries.unlisted_destinations import describe_unlisted

ID_PREFIX = re.compile(r"[0-9a-f][0-9a-f-]{3,35}")
AFTER_RESET = "snapshot_after_reset"


def find_operation(reference: str, *, scope: ClusterScope = ALL_CLUSTERS) -> uuid.UUID:
    """Find an operation by ID, a prefix of 4 or more characters, or cluster name.

    A cluster name means its newest operation, which is the running one if there is one.
    The snapshot that follows a write does not take its place, unless it has failed.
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
        named = named.exclude(FOLLOWS_WRITES & ~Q(state__in=FAILED_STATES))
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
    """Find a snapshot by ID, ID prefix or cluster name, which warns after a reset."""
    found, reset = _find_snapshot(reference, scope, by_cluster=by_cluster)
    report_advisory([advisory_problem("snapshot", AFTER_RESET, reset)] if reset else [])
    return found


def find_snapshot_to_restore(
    reference: str, *, scope: ClusterScope = ALL_CLUSTERS
) -> uuid.UUID:
    """Like `find_snapshot`, but refuse a name after a reset that nobody accepted."""
    found, reset = _find_snapshot(reference, scope, by_cluster=True)
    if reset:
        raise field_error("snapshot", AFTER_RESET, reset)
    return found


def _find_snapshot(
    reference: str, scope: ClusterScope, *, by_cluster: bool
) -> tuple[uuid.UUID, Text | None]:
    snapshots = scope.filter(Snapshot.objects.filter(deleted_at=None), "cluster_uuid")
    found = ids_with_prefix(snapshots, reference)
    if len(found) == 1:
        return found[0], None
    if by_cluster and not found and (named := _find_by_name(snapshots, reference)):
        return named
    text = say("There is no snapshot {id}.", id=reference)
    if re.search(r"[./\\]", reference):  # in no ID or cluster name
        text = say(
            "There is no snapshot {id}. To use a file, first add it with "
            "`etcdpanel snapshot upload`, then give the ID that it prints.",
            id=reference,
        )
    if by_cluster and _is_cluster(reference, scope):
        text = say("{name} has no snapshots yet.", name=reference)
    if unlisted := describe_unlisted():
        text = join_sentences(say("The panel knows no such snapshot yet."), unlisted)
    faulty = Destination.objects.filter(unreadable_files__isnull=False).order_by("name")
    if not scope.is_limited and (
        destination := faulty.first()
    ):  # may hold its manifest
        hint = say(
            "The destination {name} has files that cannot be read. List them with "
            "`etcdpanel destination repair {name}`.",
            name=destination.name,
        )
        text = join_sentences(text, hint)
    if found:
        text = say(
            "Several snapshot IDs begin with {id}. Enter more characters.", id=reference
        )
    raise field_error("snapshot", "no_such_snapshot", text)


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


def require_owner(name: str, field: str, reference: str, scope: ClusterScope) -> None:
    """Refuse the ID of a snapshot or an operation, by `field`, of another cluster."""
    rows: QuerySet[Snapshot] | QuerySet[Operation]
    if field == "snapshot":
        found = find_snapshot(reference, by_cluster=False, scope=scope)
        rows = Snapshot.objects.filter(pk=found)
    else:
        rows = Operation.objects.filter(pk=find_operation(reference, scope=scope))
    if not rows.filter(cluster_name=name).exists():
        text = say(
            "{id} does not belong to a cluster named {name}.",
            id=reference,
            name=name[:60],
        )
        raise field_error(field, "invalid", text)


def _is_cluster(name: str, scope: ClusterScope) -> bool:
    return scope.filter(Cluster.objects.filter(name=name), "pk").exists()


def _find_by_name(
    snapshots: QuerySet[Snapshot], name: str
) -> tuple[uuid.UUID, Text | None] | None:
    """Return the snapshot, never a former cluster's, and a reset that precedes it."""
    named = snapshots.filter(IS_BACKUP, cluster_name=name)
    cluster = Cluster.objects.filter(name=name).first()
    own = (
        named.filter(cluster_uuid=str(cluster.pk))
        if cluster
        else of_last_cluster(named)
    )
    if (last := own.first()) is None:
        refuse_earlier_cluster(named, name, "snapshot")
        return None
    history = load_history(last.cluster_uuid)
    if (found := find_named(history)) is None:
        text = say(
            "{name} has no snapshot since its data was restored or reset. Take one, or "
            "use `--at latest` where that option exists. Snapshot {id} has the data "
            "from before; give its ID to use it.",
            name=name,
            id=str(last.pk)[:8],
        )
        if history.state and history.state.origin:  # its own are of the replaced data
            text = say(
                "{name} has no snapshot of its new data yet. The panel takes one "
                "shortly; until then, use `--at latest` where that option exists.",
                name=name,
            )
        raise field_error("snapshot", "no_such_snapshot", text)
    pk = Snapshot.id_of(found.key)
    if (before := find_last_before_reset(history, found)) is None:
        return pk, None
    return pk, say(
        "The newest snapshot of {name}, {id}, was taken after its data went back. "
        "The last one before that is {before}. Give the ID of the one to restore.",
        name=name,
        id=str(pk)[:8],
        before=str(Snapshot.id_of(before.key))[:8],
    )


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
