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
from clusters.core.backups.change_log import GRACE_SECONDS
from clusters.models import ChangeRecorder, SnapshotSchedule
from clusters.queries.backups.schedules import (
    keeps_less_log,
    preview_schedule,
    snapshot_schedule,
)


@atomic_action("snapshot.change_schedule", Policy.CHANGE_CLUSTER, subjects.schedule)
def change_schedule(
    actor: Actor,
    name: str,
    changes: Mapping[str, int | None],
    *,
    accept: Sequence[str] = (),
) -> None:
    """Change `hours` (None disables the schedule), or another field of the schedule.

    Raises SpecError naming the snapshots that the new rule would delete, unless that
    warning is accepted.
    """
    cluster = find_cluster(name)
    # The fields that are not given are saved as they are read.
    list(SnapshotSchedule.objects.filter(cluster=cluster).select_for_update())
    found = preview_schedule(name, changes)
    require_accepted(found.problems, accept)
    rows, now = SnapshotSchedule.objects, timezone.now().timestamp()
    if found.hours is None:
        rows.filter(cluster=cluster).delete()
        return
    rule = {"hourly": found.hourly, "daily": found.daily, "weekly": found.weekly}
    saved = {"version": now, "is_stale": False}
    if keeps_less_log(snapshot_schedule(name), found):
        saved["keeps_log_until"] = now + GRACE_SECONDS
    log = {
        "continuous": found.continuous,
        "window_hours": found.window_hours,
        "upload_seconds": found.upload_seconds,
    }
    wanted = {"hours": found.hours, **rule, **log, **saved}
    schedule, _ = rows.update_or_create(cluster=cluster, defaults=wanted)
    if found.continuous:
        ChangeRecorder.objects.get_or_create(schedule=schedule)
    else:
        ChangeRecorder.objects.filter(schedule=schedule).delete()
    transaction.on_commit(enqueue_snapshot_maintenance)
