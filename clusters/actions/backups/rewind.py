"""Request a snapshot of a cluster as it was at a past time or revision."""

from django.db import transaction

from clusters.actions.audit.context import add_details
from clusters.actions.backups.restore import start_with_params
from clusters.actions.health.refresh import refresh_observation
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor, run_idempotent, start_operation
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.models import Operation, Snapshot
from clusters.models.operation import OperationKind
from clusters.models.verification_hosts import choose_verification_host
from clusters.queries.backups.rewind import (
    RewindPreview,
    RewindTarget,
    describe_point,
    find_point,
    parse_target,
    serialize_point,
)
from clusters.queries.backups.rewind_sources import RewindPoint


@action("snapshot.rewind", Policy.CHANGE_CLUSTER, cluster="name")
def take_past_snapshot(
    actor: Actor,
    name: str,
    *,
    at: str = "",
    revision: int | None = None,
    shown: int = 0,
    snapshot: str = "",
) -> Operation:
    """Write and verify a point-in-time snapshot. The cluster is only read.

    `shown` is the revision of the preview that the user confirmed. `snapshot` is the ID
    of a base snapshot, and selects its change log. The cluster need not exist anymore.
    """
    kind, request = OperationKind.REWIND, {"name": name, "at": at, "revision": revision}
    target = parse_target(name, at, revision, snapshot)
    cluster = target.cluster

    def submit() -> Operation:
        point = _find_after_check(actor, target)
        if shown not in {0, point.revision}:
            text = say("That time now has another revision. Review it, then confirm.")
            raise field_error("at", "source_changed", text)
        params = serialize_point(point, target)
        if not (cluster and cluster.is_managed):
            own = cluster.version if cluster else ""
            version = point.source.etcd_version if point.source else own
            like = Snapshot(cluster_name=name, manifest={"etcd_version": version})
            params |= choose_verification_host(like)
        add_details(revision=point.revision)
        if cluster:
            return start_with_params(actor, kind, request, params)
        with transaction.atomic():
            operation = start_operation(actor, kind, name, request)
            operation.request = request | params
            operation.save(update_fields=["request"])
        return operation

    return run_idempotent(actor, kind, request, submit)


@action("snapshot.rewind", Policy.CHANGE_CLUSTER, cluster="name")
def preview_past_snapshot(
    actor: Actor,
    name: str,
    *,
    at: str = "",
    revision: int | None = None,
    zone: str = "",
    snapshot: str = "",
) -> RewindPreview:
    """Describe the snapshot. `zone`, such as UTC+8, applies to a time without one."""
    target = parse_target(name, at, revision, snapshot, zone)
    return describe_point(_find_after_check(actor, target), target)


def retry_rewind(actor: Actor, old: Operation) -> Operation:
    """Ask for the same moment. Its source and test host are chosen again."""
    at, name = old.request["requested_at"], old.cluster_name
    revision = None if at else old.request["revision"]
    base = old.request.get("base", "")
    return take_past_snapshot(actor, name, at=at, revision=revision, snapshot=base)


def _find_after_check(actor: Actor, target: RewindTarget) -> RewindPoint:
    """The time or revision may be later than the last health check."""
    if target.base:
        require_token_scope(actor, TokenScope.SNAPSHOT, target.base.pk)
    elif target.cluster:
        refresh_observation(target.cluster.name)
    return find_point(target)
