"""Check a restore in place without starting it."""

import uuid
from collections.abc import Sequence
from dataclasses import replace

from clusters.actions.authentication import refresh_users
from clusters.actions.lookup import require_current_definition
from clusters.actions.submission import (
    AccessLevel,
    Actor,
    authorize,
    get_active_operation,
    require_idle,
)
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.models.operation import OperationKind
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.dry_runs import InPlacePreview, in_place_preview
from clusters.queries.backups.external import manual_restore_error
from clusters.queries.backups.restore_validation import snapshot_cluster
from clusters.queries.backups.snapshots import get_snapshot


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
    require_current_definition(cluster, OperationKind.RESTORE)
    running = get_active_operation(cluster.name)
    if running and not running.is_preemptible:
        require_idle(cluster.name)
    refresh_users(actor, cluster.name, row)
    preview = in_place_preview(cluster, row)
    problems = unaccepted_problems(report_advisory(preview.problems), accept)
    return replace(preview, problems=tuple(problems))
