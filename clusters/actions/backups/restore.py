"""Verify a snapshot, restore it in place, undo a restore, or recover a cluster."""

import secrets
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from django.db import transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import subjects
from clusters.actions.audit.context import add_details
from clusters.actions.backups.listing import await_listings
from clusters.actions.backups.restore_dry_run import read_current, read_undo
from clusters.actions.backups.upload_verification import (
    verify_external_snapshot,
    verify_snapshot_of_deleted_cluster,
    verify_uploaded_snapshot,
)
from clusters.actions.key_requests import request_briefly
from clusters.actions.lookup import find_cluster, require_current_definition
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.stored_definition import store_members_of_split
from clusters.actions.submission import (
    Actor,
    get_active_operation,
    run_idempotent,
)
from clusters.core.errors import ConflictError, NotFoundError, Problem, SpecError
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.members.validation import BREAKS_QUORUM
from clusters.core.operations.kinds import get_variant
from clusters.core.plan import StepKind
from clusters.core.plan.restore import PRE_RESTORE_DATA
from clusters.core.text import say
from clusters.models import Cluster, Operation, Snapshot, StepRecord
from clusters.models.operation import OperationKind
from clusters.models.step import StepState
from clusters.queries.backups.dry_runs import restore_impact, snapshot_in_place_problems
from clusters.queries.backups.external import (
    manual_restore_error,
    refuse_external_recovery,
)
from clusters.queries.backups.recovery_preview import RecoveryView, preview_recovery
from clusters.queries.backups.restore_validation import (
    in_place_problems,
    snapshot_cluster,
)
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.undo import (
    find_pre_restore_data,
    save_pre_restore_request,
)
from clusters.queries.members.client_notes import build_note_lines


@action("snapshot.verify", Policy.CHANGE_SNAPSHOT, subjects.snapshot)
def verify_snapshot(actor: Actor, snapshot_id: uuid.UUID | str) -> Operation:
    """Test-restore a snapshot and compare it with what its cluster held."""
    row = get_snapshot(snapshot_id)
    if row.manifest.get("uploaded"):
        return verify_uploaded_snapshot(actor, row)
    if row.manifest.get("external"):
        return verify_external_snapshot(actor, row)
    try:
        request = {"name": snapshot_cluster(row).name, "snapshot": row.key}
    except NotFoundError:
        return verify_snapshot_of_deleted_cluster(actor, row)
    return run_idempotent(
        actor,
        OperationKind.VERIFY,
        request,
        partial(start_with_params, actor, OperationKind.VERIFY, request, {}),
    )


@action("cluster.restore", Policy.CHANGE_SNAPSHOT, subjects.snapshot)
def restore_in_place(
    actor: Actor,
    snapshot_id: uuid.UUID | str,
    *,
    confirm: str,
    raise_revision: bool = True,
    accept: Sequence[str] = (),
) -> Operation:
    """Restore a cluster from one of its own snapshots; `confirm` is its name.

    Its current data is saved as a snapshot, which `undo_restore` restores.
    """
    row = get_snapshot(snapshot_id)
    if row.manifest.get("external"):
        raise manual_restore_error(row.cluster_name, str(row.pk))
    name = snapshot_cluster(row).name
    require_confirmation(name, confirm)
    request = {
        "name": name,
        "snapshot": row.key,
        "raise_revision": raise_revision,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
    }

    def submit() -> Operation:
        keys_now = read_current(actor, name, row)
        cluster = find_cluster(name)
        require_current_definition(cluster, OperationKind.RESTORE)
        problems = snapshot_in_place_problems(cluster, row, keys_now)
        require_accepted(problems, accept)
        return start_with_params(
            actor, OperationKind.RESTORE, request, build_restore_params(cluster)
        )

    return run_idempotent(actor, OperationKind.RESTORE, request, submit)


@action("cluster.undo_restore", Policy.CHANGE_MANAGED_CLUSTER, cluster="name")
def undo_restore(
    actor: Actor,
    name: str,
    *,
    confirm: str,
    raise_revision: bool = True,
    accept: Sequence[str] = (),
    shown: str = "",
) -> Operation:
    """Restore the data that the last restore replaced; `confirm` is the cluster's name.

    `shown` is the ISO time of the restore that the user saw and confirmed.
    """
    require_confirmation(find_cluster(name).name, confirm)
    request = {
        "name": name,
        "undo": True,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
        **({} if raise_revision else {"raise_revision": False}),
    }

    def submit() -> Operation:
        preview = read_undo(actor, name)
        cluster = find_cluster(name)
        require_current_definition(cluster, OperationKind.RESTORE)
        previous = find_pre_restore_data(cluster)
        if previous and shown not in {"", previous.since.isoformat()}:
            raise ConflictError(
                say("{name} was restored again in the meantime.", name=name),
                code="restored_again",
                advice=say(
                    "Review the data that the undo would now restore, then confirm "
                    "again."
                ),
            )
        require_accepted(preview.problems, accept)
        key = (
            previous.snapshot.key
            if previous and previous.snapshot
            else PRE_RESTORE_DATA
        )
        params = {**build_restore_params(cluster), "snapshot": key}
        params |= {"redo": True} if preview.is_redo else {}
        return start_with_params(actor, OperationKind.RESTORE, request, params)

    return run_idempotent(actor, OperationKind.RESTORE, request, submit)


@action("cluster.recover", Policy.CHANGE_CLUSTER, cluster="name")
def recover_cluster(  # noqa: PLR0913 (a released signature)
    actor: Actor,
    name: str,
    *,
    confirm: str,
    accept: Sequence[str] = (),
    hosts: Sequence[str] = (),
    raise_revision: bool = True,
    shown: str = "",
    snapshot: str = "",
) -> Operation:
    """Rebuild a cluster that lost its majority from the newest acknowledged data.

    `confirm` is the cluster's name. Members of unreachable hosts move to `hosts` in
    turn, or to hosts that the panel chooses. `shown` is the fingerprint of the recovery
    that the user saw and confirmed. If no member has data, the ID of a `snapshot`
    selects its history.
    """
    refuse_external_recovery(name)
    cluster = find_cluster(name)
    request: dict[str, Any] = {
        "name": cluster.name,
        "accept": [BREAKS_QUORUM, *sorted(accept)],
        **({"hosts": list(hosts)} if hosts else {}),
        **({"history": snapshot} if snapshot else {}),
        **({} if raise_revision else {"raise_revision": False}),
    }

    def submit() -> Operation:
        require_confirmation(cluster.name, confirm)
        found = preview_listed_recovery(cluster.name, hosts, snapshot)
        require_current_definition(cluster, OperationKind.RECOVER)
        require_accepted(found.problems, accept)
        if shown and not found.is_as_shown(shown, has_chosen_hosts=bool(hosts)):
            text = say("The remaining data of {name} has changed.", name=name)
            if found.is_as_shown(shown, has_chosen_hosts=True):
                text = say(
                    "Other hosts would now take the members of {name}.", name=name
                )
            raise ConflictError(
                text,
                code="source_changed",
                advice=say(
                    "Review the data that the recovery would now use, then confirm "
                    "again."
                ),
            )
        if store_members_of_split(name):
            cluster.refresh_from_db()
            found = preview_listed_recovery(name, hosts, snapshot)
            require_accepted(found.problems, accept)
        # Clock skew on a new host must not block a recovery.
        accepted = [*request["accept"], "clock_differs"]
        params = {**build_restore_params(cluster), **found.request, "accept": accepted}
        return start_with_params(actor, OperationKind.RECOVER, request, params)

    return run_idempotent(actor, OperationKind.RECOVER, request, submit)


def preview_listed_recovery(
    name: str, hosts: Sequence[str] = (), snapshot: str = ""
) -> RecoveryView:
    """Preview a recovery once the destinations are listed, unless it is needless."""
    refresh_observation(name)
    if (found := preview_recovery(name, hosts, snapshot)).has_quorum:
        return found
    warnings = await_listings()
    keys = None
    if survivor := found.most_advanced:
        cluster, kind = find_cluster(name), KeyRequest.MEMBER_COUNT
        keys = request_briefly(cluster, kind, int, member=survivor.name)
    found = preview_recovery(name, hosts, snapshot, reads_log=True, survivor_keys=keys)
    return replace(found, problems=(*found.problems, *warnings))


def retry_restore(actor: Actor, old: Operation, cluster: Cluster) -> Operation:
    """Repeat a restore, undo or recovery, checked against the cluster as it is now."""
    steps = old.steps.filter(started_at__isnull=False)
    require_not_restored_since(old, cluster)
    request = dict(old.request)
    if row := Snapshot.objects.filter(key=request.get("snapshot", "")).first():
        problems = tuple(in_place_problems(cluster, row, request.get("version", "")))
        require_accepted(problems, request["accept"])
    # Volumes that a member has run on are never overwritten.
    has_run = steps.filter(kind=StepKind.START_MEMBER).exists()
    params = build_restore_params(cluster) if has_run else {}
    return start_with_params(actor, OperationKind(old.kind), request, params)


def require_not_restored_since(old: Operation, cluster: Cluster) -> None:
    later = StepRecord.objects.filter(
        operation__cluster=cluster,
        operation__created_at__gte=old.created_at,
        kind=StepKind.COMMIT_DATA,
        state=StepState.SUCCEEDED,
    )
    if later.exists():
        raise ConflictError(
            say(
                "{name} already uses restored data. A retry would replace what was "
                "written since.",
                name=cluster.name,
            ),
            code="superseded",
        )


def build_restore_params(cluster: Cluster) -> dict[str, Any]:
    """Choose `mark`, the suffix of the new volumes and cluster token."""
    return {"mark": secrets.token_hex(3), **save_pre_restore_request(cluster)}


def start_with_params(
    actor: Actor,
    kind: OperationKind,
    request: Mapping[str, Any],
    params: Mapping[str, Any],
) -> Operation:
    """Start the operation. `params` are added after hashing the request.

    Equal requests therefore have equal hashes.
    """
    cluster: Cluster = find_cluster(request["name"])
    add_details(
        **{name: params[name] for name in params.keys() & {"snapshot", "source"}}
    )
    details = []
    # The clients of a cut-over are the source's, and the migration describes them.
    if get_variant(kind, request) in {"restore", "undo", "recover"}:
        details = build_note_lines(restore_impact(cluster, kind, {**request, **params}))
    with transaction.atomic():
        running = get_active_operation(cluster.name)
        operation = start_preempting(
            actor, kind, cluster, request, running, details=details
        )
        operation.request = {**request, **params}
        operation.save(update_fields=["request"])
    return operation


def require_confirmation(name: str, confirm: str) -> None:
    if confirm != name:
        text = say(
            "Type {name} to confirm: all clients must reconnect and resync.", name=name
        )
        raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
