"""Preview a restore or an undo, from a fresh read of the cluster."""

import uuid
from collections.abc import Sequence
from dataclasses import replace

from clusters.actions.authentication import refresh_users
from clusters.actions.backups.key_restore import KeyRestorePreview
from clusters.actions.key_counts import count_keys_now
from clusters.actions.key_requests import find_authorized, request_briefly
from clusters.actions.lookup import find_cluster, require_current_definition
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import (
    AccessLevel,
    Actor,
    authorize,
    get_active_operation,
    require_idle,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import Problem
from clusters.core.keyspace.parameters import parse_prefix
from clusters.core.keyspace.results import PrefixCount
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.models import Cluster, Snapshot
from clusters.models.guards.external_rules import require_managed
from clusters.models.operation import OperationKind
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.dry_runs import (
    InPlacePreview,
    discarded_writes_warning,
    in_place_preview,
)
from clusters.queries.backups.external import manual_restore_error
from clusters.queries.backups.point_in_time import PointInTimePreview
from clusters.queries.backups.point_in_time_checks import Moment
from clusters.queries.backups.replacement import RestoredData, replacement_warnings
from clusters.queries.backups.restore_validation import (
    point_in_place_problems,
    snapshot_cluster,
)
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.stored_data import chosen_data_warnings
from clusters.queries.backups.undo import (
    UndoPreview,
    find_pre_restore_data,
    undo_preview,
)


def read_current(actor: Actor, name: str, source: Snapshot | None) -> int | None:
    """Update the health and the users that warnings rest on, and count the keys."""
    refresh_observation(name)
    refresh_users(actor, name, source)
    return count_keys_now(actor, name)


def read_in_place(actor: Actor, name: str, row: Snapshot) -> InPlacePreview:
    """Return what a restore in place would do now, with all of its problems."""
    keys_now = read_current(actor, name, row)
    # Load the cluster only now: a row keeps the observation that it first read.
    return in_place_preview(find_cluster(name), row, keys_now)


def preview_restore_in_place(
    actor: Actor, snapshot_id: uuid.UUID | str, *, accept: Sequence[str] = ()
) -> InPlacePreview:
    """Return the plan and its unaccepted problems; raise the restore's conflicts."""
    authorize(actor, AccessLevel.VIEW)
    row = get_snapshot(snapshot_id)
    if row.manifest.get("external"):
        raise manual_restore_error(row.cluster_name, str(row.pk))
    cluster = snapshot_cluster(row)
    authorize(actor, AccessLevel.VIEW, cluster=cluster)
    _require_restorable(cluster)
    preview = read_in_place(actor, cluster.name, row)
    problems = unaccepted_problems(report_advisory(preview.problems), accept)
    return replace(preview, problems=tuple(problems))


def read_undo(actor: Actor, name: str) -> UndoPreview:
    """Return what an undo would do now, with all of its problems."""
    authorize(actor, AccessLevel.VIEW, cluster=name)
    require_managed(name)
    previous = find_pre_restore_data(find_cluster(name))
    keys_now = read_current(actor, name, previous.snapshot) if previous else None
    return undo_preview(name, keys_now)


def preview_undo(actor: Actor, name: str, *, accept: Sequence[str] = ()) -> UndoPreview:
    """Return the plan and its unaccepted problems; raise the undo's conflicts."""
    preview = read_undo(actor, name)
    _require_restorable(find_cluster(name))
    problems = unaccepted_problems(report_advisory(preview.problems), accept)
    return replace(preview, problems=tuple(problems))


def read_point_in_place(
    actor: Actor, name: str, point_in_time: PointInTimePreview
) -> tuple[PointInTimePreview, tuple[Problem, ...]]:
    """Add the current number of keys to a moment that was just chosen, with all
    problems of restoring it in place.
    """
    source = get_snapshot(point_in_time.source) if point_in_time.source else None
    refresh_users(actor, name, source)
    cluster, keys_now = find_cluster(name), count_keys_now(actor, name)
    data = RestoredData(
        source=source,
        revision=point_in_time.revision,
        keys=point_in_time.keys_afterwards,
    )
    problems = (
        *point_in_time.cautions,
        *point_in_place_problems(cluster, source),
        *replacement_warnings(cluster, data, keys_now),
        *chosen_data_warnings(str(cluster.pk), data, keys_now),
    )
    return replace(point_in_time, keys_now=keys_now), problems


def preview_point_in_place(
    actor: Actor,
    name: str,
    moment: Moment,
    point_in_time: PointInTimePreview,
    accept: Sequence[str],
) -> tuple[PointInTimePreview, tuple[Problem, ...]]:
    """Return the preview, and what would refuse a restore of its data."""
    cluster = moment.parse(name).require_cluster()
    require_managed(name)
    point_in_time, problems = read_point_in_place(actor, name, point_in_time)
    discarded = discarded_writes_warning(cluster, point_in_time.revision)
    return point_in_time, unaccepted_problems(
        report_advisory((*problems, discarded)), accept
    )


def count_selected_keys(
    actor: Actor,
    name: str,
    point_in_time: PointInTimePreview,
    selection: KeySelection,
    compared: KeyRestorePreview | None,
) -> PointInTimePreview:
    """Give the preview the numbers of the selected keys.

    Unless they were `compared`, only etcd's own history tells which are missing.
    """
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    if compared:
        return replace(
            point_in_time,
            keys_now=compared.keys_now,
            keys_afterwards=compared.keys_now + compared.counts.missing,
            notes=point_in_time.key_notes,
        )
    prefix, now, merged = parse_prefix(selection.prefix), None, None
    if not selection.keys:
        now = request_briefly(cluster, KeyRequest.COUNT, PrefixCount, prefix=prefix)
    if now and point_in_time.is_live:
        wanted = {
            "prefix": prefix,
            "revision": point_in_time.revision,
            "with_current": True,
        }
        merged = request_briefly(cluster, KeyRequest.PAST_COUNT, int, **wanted)
    return replace(
        point_in_time,
        keys_now=now.count if now else None,
        keys_afterwards=merged,
        notes=point_in_time.key_notes,
    )


def _require_restorable(cluster: Cluster) -> None:
    require_current_definition(cluster, OperationKind.RESTORE)
    running = get_active_operation(cluster.name)
    if running and not running.is_preemptible:
        require_idle(cluster.name)
