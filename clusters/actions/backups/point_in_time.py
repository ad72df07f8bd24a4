"""Request a snapshot of a cluster as it was at a past time or revision."""

from dataclasses import replace
from functools import partial
from typing import Any

from django.db import transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit.context import add_details
from clusters.actions.backups.downloads import after_downloads
from clusters.actions.backups.listing import await_first_listings, await_listings
from clusters.actions.backups.restore import start_with_params
from clusters.actions.key_requests import request_briefly
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import Actor, run_idempotent, start_operation
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.core.backups.choice import Choice
from clusters.core.errors import Problem, as_advisory, field_error
from clusters.core.health.absence import is_absent
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.text import say
from clusters.models import Cluster, Observation, Operation, Snapshot
from clusters.models.backups.verification_hosts import choose_verification_host
from clusters.models.operation import OperationKind
from clusters.queries.backups.point_in_time import (
    PointInTimePreview,
    PointInTimeTarget,
    describe_point,
    find_point,
    parse_target,
    serialize_point,
)


@action("snapshot.rewind", Policy.CHANGE_CLUSTER, cluster="name")
def take_point_in_time_snapshot(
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
    of a snapshot, and selects its history. The cluster need not exist anymore.
    """
    kind, request = (
        OperationKind.POINT_IN_TIME,
        {"name": name, "at": at, "revision": revision},
    )
    await_first_listings()
    target = parse_target(name, at, revision, snapshot)
    cluster = target.cluster

    def submit() -> Operation:
        point, warnings = choose_after_check(actor, target)
        require_accepted(as_advisory(warnings), ())  # it replaces no data
        if shown not in {0, point.revision}:
            text = say("That time now has another revision. Review it, then confirm.")
            raise field_error("at", "source_changed", text)
        params = serialize_point(point, target) | choose_test_host(name, cluster, point)
        add_details(revision=point.revision)
        if cluster:
            return start_with_params(actor, kind, request, params)
        with transaction.atomic():
            operation = start_operation(actor, kind, name, request)
            operation.request = request | params
            operation.save(update_fields=["request"])
        return operation

    return run_idempotent(actor, kind, request, submit)


@action("snapshot.rewind", Policy.VIEW_CLUSTER, cluster="name")
def preview_point_in_time(
    actor: Actor,
    name: str,
    *,
    at: str = "",
    revision: int | None = None,
    zone: str = "",
    snapshot: str = "",
) -> PointInTimePreview:
    """Describe the snapshot. `zone`, such as UTC+8, applies to a time without one."""
    await_first_listings()
    target = parse_target(name, at, revision, snapshot, zone)
    point, warnings = choose_after_check(actor, target)
    return replace(preview_point(point, target), cautions=warnings)


def preview_point(point: Choice, target: PointInTimeTarget) -> PointInTimePreview:
    """Describe the data, and have etcd count its keys if no file tells."""
    point_in_time = describe_point(point, target)
    if point_in_time.keys_afterwards is not None or not (
        target.cluster and point_in_time.is_live
    ):
        return point_in_time
    wanted = {"prefix": b"", "revision": point_in_time.revision, "with_current": False}
    keys = request_briefly(target.cluster, KeyRequest.PAST_COUNT, int, **wanted)
    return replace(point_in_time, keys_afterwards=keys)


def retry_point_in_time(actor: Actor, old: Operation) -> Operation:
    """Ask for the same moment. Its source and test host are chosen again."""
    at, name = old.request["requested_at"], old.cluster_name
    revision = None if at else old.request["revision"]
    base = old.request.get("base", "")
    if base and not Snapshot.objects.filter(pk=base, deleted_at=None).exists():
        base = ""
    return take_point_in_time_snapshot(
        actor, name, at=at, revision=revision, snapshot=base
    )


def choose_after_check(
    actor: Actor, target: PointInTimeTarget
) -> tuple[Choice, tuple[Problem, ...]]:
    """Return the data, and a warning about destinations that may have newer data."""
    if target.base:
        require_token_scope(actor, TokenScope.SNAPSHOT, target.base.pk)
    if target.cluster:  # the moment may be later than the last health check
        refresh_observation(target.cluster.name)
    warnings = await_listings() if target.is_latest else ()
    point = after_downloads(partial(find_point, target))
    if point.source is None and target.cluster:
        _require_running_member(target.cluster)
    return point, warnings


def _require_running_member(cluster: Cluster) -> None:
    rows = Observation.objects.filter(member__cluster=cluster)
    statuses = list(rows.values_list("status", flat=True))
    if statuses and all(is_absent(status, "") for status in statuses):
        text = say(
            "Only the members have that data, and none of them runs. Start one, or "
            "choose a snapshot."
        )
        raise field_error("at", "no_member", text)


def choose_test_host(
    name: str, cluster: Cluster | None, point: Choice
) -> dict[str, Any]:
    """Return the `spec` of the test restore, unless the cluster has hosts itself."""
    if cluster and cluster.is_managed:
        return {}
    own = cluster.version if cluster else ""
    version = point.source.etcd_version if point.source else own
    return choose_verification_host(
        Snapshot(cluster_name=name, manifest={"etcd_version": version})
    )
