"""Say how often the panel takes snapshots of a cluster, and which it keeps."""

from collections.abc import Mapping, Sequence

from django.db import transaction
from django.utils import timezone

from clusters.actions.asking import Asker, authorise
from clusters.actions.finding import find_cluster
from clusters.actions.ringing import ring_snapshots
from clusters.core.errors import SpecError
from clusters.core.rules import unaccepted
from clusters.models import SnapshotSchedule
from clusters.queries.snapshot_schedules import change_of_schedule


def change_schedule(
    asker: Asker,
    name: str,
    changes: Mapping[str, int | None],
    *,
    accept: Sequence[str] = (),
) -> None:
    """Change `hours` (None: no more), `hourly`, `daily` or `weekly`.

    SpecError names the snapshots that the new rule would delete, until that is
    accepted.
    """
    authorise(asker)
    cluster = find_cluster(name)
    found = change_of_schedule(name, changes)
    if wrong := unaccepted(found.problems, accept):
        raise SpecError(wrong)
    rows = SnapshotSchedule.objects
    if found.hours is None:
        rows.filter(cluster=cluster).delete()
        return
    rule = {"hourly": found.hourly, "daily": found.daily, "weekly": found.weekly}
    saved = {"version": timezone.now().timestamp(), "is_stale": False}
    wanted = {"hours": found.hours, **rule, **saved}
    rows.update_or_create(cluster=cluster, defaults=wanted)
    transaction.on_commit(ring_snapshots)
