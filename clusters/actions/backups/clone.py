"""Clone a cluster: one create that takes a snapshot of the source and restores it."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from django.db import transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.context import add_details
from clusters.actions.backups.restore_new import create_from_snapshot
from clusters.actions.key_counts import count_keys_now
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import (
    Actor,
    get_active_operation,
    hash_request,
    require_idle,
    run_idempotent,
)
from clusters.core.backups.clone import no_quorum_error, source_gone_error
from clusters.core.backups.restore_settings import UNCHANGED, RestoreSettings
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.guards.takeovers import require_not_taken_over
from clusters.models.operation import OperationKind
from clusters.queries.backups.restore_preview import RestorePreview, preview_request
from clusters.queries.clone import (
    build_clone_request,
    clone_notes,
    find_final_snapshot,
    predict_snapshot,
)
from clusters.queries.cluster_rows import observed_facts


@action("cluster.clone", Policy.CHANGE_PANEL, cluster="name", target="source")
def clone_cluster(
    actor: Actor,
    source: str,
    name: str,
    *,
    hosts: Sequence[str] = (),
    accept: Sequence[str] = (),
    settings: RestoreSettings = UNCHANGED,
) -> Operation:
    """Create a cluster with the settings of `source`, and all of its writes so far."""
    # The defaults follow the source, so a repeated request is known by what was asked.
    asked: dict[str, Any] = {"clone": source, "name": name, "hosts": list(hosts)}
    asked["settings"] = settings.as_json()

    def submit() -> Operation:
        cluster = _find_fresh(source)
        return _start(
            actor, cluster, name, asked, hosts=hosts, accept=accept, settings=settings
        )

    return run_idempotent(actor, OperationKind.CREATE, asked, submit)


def retry_clone(actor: Actor, old: Operation) -> Operation:
    """Request a clone that was rolled back again, with the source's current data."""
    asked, name = old.request["clone"], old.cluster_name
    if not Cluster.objects.filter(pk=asked["cluster_uuid"]).exists():
        raise source_gone_error(asked["source"], name)
    # Clones of earlier releases kept the revision, whatever their settings say.
    raises = {"raise_revision": old.request.get("raise_revision", False)}
    return _start(
        actor,
        _find_fresh(asked["source"]),
        name,
        old.request,
        hosts=asked["hosts"],
        accept=old.request["accept"],
        settings=RestoreSettings.from_values(asked["settings"] | raises),
    )


def preview_clone(
    actor: Actor,
    source: str,
    name: str,
    *,
    hosts: Sequence[str],
    accept: Sequence[str],
    settings: RestoreSettings,
) -> RestorePreview:
    """Describe the clone, or raise the error with which it would be refused."""
    cluster = _find_fresh(source)
    row = check_source(cluster, name)
    request = build_clone_request(cluster, row, name, hosts, accept, settings)
    preview = preview_request(row, request, clone_notes(cluster, row, settings))
    return replace(preview, keys_afterwards=count_source_keys(actor, cluster))


def count_source_keys(actor: Actor, source: Cluster) -> int | None:
    if final := find_final_snapshot(source):
        return int(final.manifest["keys"])
    return count_keys_now(actor, source.name)


def check_source(source: Cluster, name: str) -> Snapshot:
    """Return the snapshot that the clone would get; ConflictError if there is none."""
    require_not_taken_over(source.name)
    running = get_active_operation(source.name)
    if running and (running.rules.is_disruptive or running.rules.changes_keys):
        require_idle(source.name)
    if observed_facts(source).get("serving") == 0 and not source.to_spec().is_stopped:
        raise no_quorum_error(source.name, name)
    return predict_snapshot(source)


def _find_fresh(name: str) -> Cluster:
    """Return the source after a health check, which has its size and its quorum."""
    refresh_observation(find_cluster(name).name)
    return find_cluster(name)


def _start(
    actor: Actor,
    source: Cluster,
    name: str,
    hashed: Mapping[str, Any],
    *,
    hosts: Sequence[str],
    accept: Sequence[str],
    settings: RestoreSettings,
) -> Operation:
    row = check_source(source, name)
    request = build_clone_request(source, row, name, hosts, accept, settings)
    notes = tuple(clone_notes(source, row, settings))
    require_accepted(notes, accept)
    add_details(clone=None, source=source.name)
    with transaction.atomic():
        operation = create_from_snapshot(actor, request, row)
        operation.request_hash = hash_request(OperationKind.CREATE, hashed)
        operation.save(update_fields=["request_hash"])
        # All its data is read, so the source's log has an entry too.
        record(
            actor,
            "snapshot.take",
            cluster=source.name,
            new={"reason": "clone"},
            operation_id=operation.pk,
        )
    return operation
