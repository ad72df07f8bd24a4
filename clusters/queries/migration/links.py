"""What leads to a migration: its operation, its targets, and the note on a restore."""

from collections.abc import Iterator

from clusters.core.errors import Problem, advisory_problem
from clusters.core.spec import HostKind
from clusters.core.text import NOTHING, say
from clusters.models import Cluster, ClusterMigration, Snapshot
from clusters.queries.migration.validation import source_problems

WRITES_LEFT_BEHIND = "writes_left_behind"


def find_migration_target(operation_id: str) -> str | None:
    """Return the target of the migration whose last rehearsal or cut-over this is."""
    rows = ClusterMigration.objects.filter(operation=operation_id)
    return rows.values_list("target__name", flat=True).first()


def list_targets() -> list[str]:
    """Return the managed clusters that are no discovery store and no target yet."""
    rows = Cluster.objects.filter(serves="", migration_in=None).order_by("name")
    return list(
        rows.exclude(host_kind=HostKind.EXTERNAL).values_list("name", flat=True)
    )


def left_behind_warnings(row: Snapshot) -> Iterator[Problem]:
    """Yield a note for a restore as a new cluster, if the old one is still connected.

    No interface asks to accept it: a copy of a serving cluster has many uses.
    """
    source = Cluster.objects.filter(name=row.cluster_name).first()
    if not source or source.is_managed or str(source.pk) != row.cluster_uuid:
        return
    advice = say(
        "To move it without losing writes, choose Move under management on its page, "
        "or run `migrate-cluster`."
    )
    text = say(
        "The new cluster does not get later writes to {name}. {advice}",
        name=source.name,
        advice=NOTHING if any(source_problems(source)) else advice,
    )
    yield advisory_problem("accept", WRITES_LEFT_BEHIND, text)
