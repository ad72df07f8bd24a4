"""Configure a cluster's snapshot interval and retention."""

from collections.abc import Mapping, Sequence

from django.db import transaction
from django.utils import timezone

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import subjects
from clusters.actions.enqueue import enqueue_snapshot_maintenance
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.models import SnapshotSchedule
from clusters.queries.backups.schedules import preview_schedule


@atomic_action("snapshot.change_schedule", Policy.CHANGE_CLUSTER, subjects.schedule)
def change_schedule(
    actor: Actor,
    name: str,
    changes: Mapping[str, int | None],
    *,
    accept: Sequence[str] = (),
) -> None:
    """Change `hours` (None disables the schedule), `hourly`, `daily` or `weekly`.

    Raises SpecError naming the snapshots that the new rule would delete, unless that
    warning is accepted.
    """
    cluster = find_cluster(name)
    found = preview_schedule(name, changes)
    require_accepted(actor, found.problems, accept)
    rows = SnapshotSchedule.objects
    if found.hours is None:
        rows.filter(cluster=cluster).delete()
        return
    rule = {"hourly": found.hourly, "daily": found.daily, "weekly": found.weekly}
    saved = {"version": timezone.now().timestamp(), "is_stale": False}
    wanted = {"hours": found.hours, **rule, **saved}
    rows.update_or_create(cluster=cluster, defaults=wanted)
    transaction.on_commit(enqueue_snapshot_maintenance)
