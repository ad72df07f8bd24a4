"""Request a snapshot of a cluster as it was at a past time or revision."""

from clusters.actions.audit.context import add_details
from clusters.actions.backups.restore import start_with_params
from clusters.actions.health.refresh import refresh_observation
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor, run_idempotent
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.models import Cluster, Operation, Snapshot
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
) -> Operation:
    """Write and verify a point-in-time snapshot. The cluster is only read.

    `shown` is the revision of the preview that the user confirmed.
    """
    cluster, kind = find_cluster(name), OperationKind.REWIND
    request = {"name": name, "at": at, "revision": revision}
    target = parse_target(cluster, at, revision)

    def submit() -> Operation:
        point = _find_after_check(cluster, target)
        if shown not in {0, point.revision}:
            text = say("That time now has another revision. Review it, then confirm.")
            raise field_error("at", "source_changed", text)
        params = serialize_point(point, target)
        if not cluster.is_managed:
            version = point.source.etcd_version if point.source else cluster.version
            like = Snapshot(cluster_name=name, manifest={"etcd_version": version})
            params |= choose_verification_host(like)
        add_details(revision=point.revision)
        return start_with_params(actor, kind, request, params)

    return run_idempotent(actor, kind, request, submit)


@action("snapshot.rewind", Policy.CHANGE_CLUSTER, cluster="name")
def preview_past_snapshot(
    actor: Actor,
    name: str,
    *,
    at: str = "",
    revision: int | None = None,
    zone: str = "",
) -> RewindPreview:
    """Describe the snapshot. `zone`, such as UTC+8, applies to a time without one."""
    cluster = find_cluster(name)
    target = parse_target(cluster, at, revision, zone)
    return describe_point(_find_after_check(cluster, target), target)


def retry_rewind(actor: Actor, old: Operation) -> Operation:
    """Ask for the same moment. Its source and test host are chosen again."""
    at = old.request["requested_at"]
    revision = None if at else old.request["revision"]
    return take_past_snapshot(actor, old.cluster_name, at=at, revision=revision)


def _find_after_check(cluster: Cluster, target: RewindTarget) -> RewindPoint:
    """The time or revision may be later than the last health check."""
    refresh_observation(cluster.name)
    return find_point(cluster, target)
