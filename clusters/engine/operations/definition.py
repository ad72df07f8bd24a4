"""Apply step results to the cluster definition, in the step's transaction."""

from dataclasses import asdict, replace
from typing import Any

from django.db.models import F, Q
from django.utils import timezone

from clusters.core.clients.locations import ClientLocation, widest_location
from clusters.core.etcd.ids import as_hex
from clusters.core.external.examination import Examination
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.hosts.validation import PUBLISHED_BEYOND_LOOPBACK
from clusters.core.plan import StepKind
from clusters.core.plan.definition import apply_step, with_member
from clusters.core.plan.restore import collect_old_data
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.takeover.records import NOBODY
from clusters.engine.hosts.left_behind import record_unreached
from clusters.engine.operations.migration_records import store_migration_result
from clusters.models import (
    AuthObservation,
    ChangeRecorder,
    ChangeSegment,
    Cluster,
    Destination,
    ExternalCluster,
    HandedOverCluster,
    Host,
    Member,
    Observation,
    Operation,
    RevisionTime,
    SnapshotSchedule,
    StepRecord,
    SupersededMember,
)
from clusters.models.auth_history import forget_history
from clusters.models.backups.panel_settings import keep_last_settings
from clusters.models.external_clusters.examinations import store_examination
from clusters.models.operation import OperationKind, OperationState
from clusters.models.tls.key_backups import queue_key_copies
from clusters.models.tls.unused_authorities import (
    delete_unused_authorities,
    keep_revocations,
)

# Observations of the old member do not apply to the new one.
_RESETS_OBSERVATION = {StepKind.LEAVE_CLUSTER, StepKind.JOIN_CLUSTER}
_MEMBER_FIELDS = ("role", "etcd_id", "volume", "initial_cluster", "counts")
_PORT_FIELDS = ("client_port", "peer_port")
_CHANGES_DEFINITION = {
    StepKind.LEAVE_CLUSTER,
    StepKind.JOIN_CLUSTER,
    StepKind.AWAIT_MEMBER,
    StepKind.STOP_MEMBER,
    StepKind.COMMIT_OPTIONS,
    StepKind.COMMIT_VERSION,
    StepKind.COMMIT_DATA,
    StepKind.COMMIT_ADDRESS,
    StepKind.UPDATE_PEER_URL,
    StepKind.COMMIT_MOVE,
    StepKind.COMMIT_TLS,
    StepKind.FORGET_MEMBER,
    StepKind.REMOVE_OLD_DATA,
}


def get_planned_spec(operation: Operation) -> ClusterSpec:
    """Return the frozen spec of the plan, or of its rollback."""
    plan = operation.plan
    if plan is None:
        raise RuntimeError("the plan is not frozen yet")
    rollback_spec = plan.get("way_back") if operation.ending else None
    return ClusterSpec.from_json(rollback_spec or plan["spec"])


def apply_step_result(operation: Operation, record: StepRecord) -> None:
    """Update the definition to reflect a step that succeeded.

    Each change increments the generation, so earlier readers must reload.
    """
    if record.kind == StepKind.FORGET_CLUSTER:
        _forget_cluster(operation)
    elif record.kind == StepKind.EXAMINE_CLUSTER:
        external = ExternalCluster.objects.get(cluster__operations=operation)
        store_examination(external, Examination.from_json(record.result))
    elif record.kind == StepKind.SAVE_RUNNING_DATA:
        # The next steps stop all members, and no health check runs meanwhile.
        Observation.expire(operation.cluster_name)
    elif record.kind == StepKind.AWAIT_CLIENTS:
        rows = Operation.objects.filter(pk=operation.pk, pause_actor="")
        rows.update(pause_actor=operation.actor_name)
    elif record.kind in _CHANGES_DEFINITION and operation.plan is not None:
        _save_definition(operation, record, get_planned_spec(operation))
    _store_clone_source(operation, record)
    store_migration_result(operation, record)


def _store_clone_source(operation: Operation, record: StepRecord) -> None:
    """Store the snapshot, and the panel's password as of that snapshot."""
    if record.kind != StepKind.CLONE_SOURCE:
        return
    clone = Cluster.objects.filter(operations=operation)
    clone.update(snapshot=record.result["key"])
    source = Cluster.objects.filter(pk=operation.request["clone"]["cluster_uuid"])
    for encrypted in source.values_list("sealed_login", flat=True):
        if encrypted:
            clone.update(sealed_login=encrypted)


def _forget_cluster(operation: Operation) -> None:
    clusters = Cluster.objects.filter(operations=operation)
    # Destinations must still get its last revocations.
    queue_key_copies(Destination.objects.all(), clusters)
    keep_revocations(clusters)
    record_unreached(operation)
    for schedule in SnapshotSchedule.objects.filter(cluster__in=clusters):
        ChangeSegment.keep_window(schedule)
    if operation.kind == OperationKind.DELETE:
        _record_freed_ports(operation)
    if operation.kind in {OperationKind.DELETE, OperationKind.DISCONNECT}:
        keep_last_settings(operation)
    if hand_over := _find_hand_over(operation):
        rows = HandedOverCluster.planned_by(hand_over)
        HandedOverCluster.objects.bulk_create(rows, ignore_conflicts=True)
        SupersededMember.objects.filter(cluster__in=clusters).delete()
    clusters.delete()


def _find_hand_over(operation: Operation) -> Operation | None:
    """Return the hand-over that this operation is, or completes after it failed."""
    if operation.is_hand_over:
        return operation
    return Operation.objects.filter(
        cluster=operation.cluster_id,
        cluster__taken_over_by=NOBODY,
        kind=OperationKind.DISCONNECT,
        request__has_key="hand_over",
        touched=True,
    ).first()


def discard_new_members(operation: Operation) -> None:
    """Delete the members that an operation was to add, if it changed nothing."""
    names = operation.request.get("joining", ())
    if names and not operation.touched:
        rows = Member.objects.filter(cluster__operations=operation, name__in=names)
        rows.filter(counts=False, etcd_id="").delete()


def keep_members_stopped(operation: Operation, state: OperationState) -> None:
    """Mark members as stopped again, if a start ends without having begun."""
    if operation.touched or state == OperationState.SUCCEEDED:
        return
    rows = Member.objects.filter(cluster__operations=operation)
    for name, (who, when) in operation.request.get("was_stopped", {}).items():
        rows.filter(name=name).update(stopped_by=who, stopped_at=when)


def discard_unused_authorities(operation: Operation) -> None:
    """Delete the CAs that a change of the TLS state dropped or never put to use."""
    if "tls_then" in operation.request:
        for cluster in Cluster.objects.filter(operations=operation):
            delete_unused_authorities(cluster)


def _save_definition(
    operation: Operation, record: StepRecord, target: ClusterSpec
) -> None:
    cluster = Cluster.objects.select_for_update().get(operations=operation)
    before = cluster.to_spec()
    apply = _with_unremoved_data if record.is_skipped else _apply_step
    spec = apply(before, record, target)
    if spec == before:
        return
    for member in before.members:
        _save_member(operation, cluster, member, spec)
    if record.kind in _RESETS_OBSERVATION:
        Observation.objects.filter(
            member__cluster=cluster, member__name=record.target
        ).delete()
    since = timezone.now().isoformat()
    cluster.old_data = [
        asdict(replace(old, since=old.since or since)) for old in spec.old_data
    ]
    if record.kind == StepKind.COMMIT_DATA:
        _save_restored_identity(cluster, before, spec)
        record_unreached(operation)
        can_undo = operation.kind == OperationKind.RESTORE
        previous = {
            "spec": before.as_json(),
            "since": since,
            "snapshot": record.result.get("replaced", ""),
        }
        # A recovery cannot be undone: most members had lost their data.
        cluster.earlier = previous if can_undo else None
    elif not cluster.etcd_id and before.predicted_cluster_id():
        # The ID derives from the initial members, which may be removed.
        cluster.etcd_id = as_hex(before.predicted_cluster_id())
    if spec.discovery.attach_on != before.discovery.attach_on:
        cluster.ticket = cluster.ticket | {"attach_on": spec.discovery.attach_on}
    _request_base(cluster, before, spec)
    if record.kind == StepKind.COMMIT_ADDRESS and not record.host:
        _save_bind_address(operation, cluster, spec)
    cluster.size = spec.size
    cluster.options = dict(spec.options)
    cluster.version, cluster.image = spec.version, spec.image
    cluster.memory, cluster.cpus = spec.memory, spec.cpus
    cluster.labels = dict(spec.labels)
    cluster.tls = spec.tls.as_json() if spec.tls.has_certificates else {}
    cluster.generation = F("generation") + 1
    cluster.save(
        update_fields=[
            *("old_data", "etcd_id", "size", "options", "version", *SETTINGS),
            *("token", "snapshot", "earlier", "bind_address", "ticket", "generation"),
            *("tls", "accepted"),
        ]
    )


def _save_bind_address(
    operation: Operation, cluster: Cluster, after: ClusterSpec
) -> None:
    """Store the address, and whether the risk of an open cluster is accepted."""
    cluster.bind_address, code = after.bind_address, PUBLISHED_BEYOND_LOOPBACK
    is_new = not operation.ending and code in operation.request.get("accept", ())
    is_open = widest_location(after) == ClientLocation.REMOTE
    kept = [code] if is_open and (is_new or code in cluster.accepted) else []
    cluster.accepted = [*(one for one in cluster.accepted if one != code), *kept]


def _record_freed_ports(operation: Operation) -> None:
    members = list(Member.objects.filter(cluster=operation.cluster_id))
    hosts = Host.objects.filter(pk__in=[member.host_id for member in members])
    for host in hosts.order_by("pk").select_for_update():
        ports = [member.client_port for member in members if member.host_id == host.pk]
        host.record_freed_ports(operation.cluster_name, ports)


def _request_base(cluster: Cluster, before: ClusterSpec, after: ClusterSpec) -> None:
    """A snapshot that is written from the change log has the version of its base."""
    if after.version != before.version:
        for recorder in ChangeRecorder.of(str(cluster.pk)):
            recorder.request_base()


def _save_restored_identity(
    cluster: Cluster, before: ClusterSpec, after: ClusterSpec
) -> None:
    """Store the new identity and drop observations: to etcd it is a new cluster."""
    if before.is_stopped:
        cluster.note_start()
    cluster.token, cluster.snapshot = after.token, after.snapshot
    cluster.bind_address = after.bind_address
    cluster.etcd_id = as_hex(after.predicted_cluster_id())
    RevisionTime.save_until(cluster)
    Observation.objects.filter(Q(cluster=cluster) | Q(member__cluster=cluster)).delete()
    AuthObservation.objects.filter(cluster=cluster).delete()
    forget_history(cluster)


def _apply_step(
    before: ClusterSpec, record: StepRecord, target: ClusterSpec
) -> ClusterSpec:
    """Return the current definition with this step's changes applied."""
    name = record.target
    if record.kind in _DEFINITION_ONLY_STEPS:
        return _DEFINITION_ONLY_STEPS[StepKind(record.kind)](before, record, target)
    if record.kind == StepKind.LEAVE_CLUSTER and name not in target.named:
        known = {old.volume for old in before.old_data}
        new = (old for old in target.old_data if old.volume not in known)
        spec = with_member(before, target.member(name))
        return replace(spec, old_data=(*before.old_data, *new))
    if record.kind == StepKind.STOP_MEMBER:
        stays = target.member(name).is_stopped
        member = replace(before.member(name), is_stopped=stays)
        return with_member(before, member)
    named_spec = replace(before, named=target.named)
    return replace(apply_step(named_spec, record.to_step(), record.result), named=())


def _with_unremoved_data(
    before: ClusterSpec, record: StepRecord, target: ClusterSpec
) -> ClusterSpec:
    """Track a volume that a rollback could not remove, for a later clean-up."""
    is_new = record.kind == StepKind.REMOVE_OLD_DATA and all(
        old.volume != record.target for old in before.old_data
    )
    left = (old for old in target.old_data if is_new and old.volume == record.target)
    return replace(before, old_data=(*before.old_data, *left))


def _apply_options(
    before: ClusterSpec, record: StepRecord, target: ClusterSpec
) -> ClusterSpec:
    """Apply the new options once the last round has finished."""
    if record.turn != len(target.rounds):
        return before
    container_settings = {name: getattr(target, name) for name in SETTINGS}
    return replace(before, options=target.rounds[-1], **container_settings)


def _apply_version(
    before: ClusterSpec, _record: StepRecord, target: ClusterSpec
) -> ClusterSpec:
    return replace(before, version=target.version, image=target.image)


def _apply_restore(
    before: ClusterSpec, record: StepRecord, target: ClusterSpec
) -> ClusterSpec:
    return replace(
        before,
        members=target.members,
        size=target.size,
        token=target.token,
        version=target.version,
        options=target.options,
        snapshot=record.result.get("snapshot", target.snapshot),
        bind_address=target.bind_address,
        old_data=collect_old_data(before, target),
    )


# Steps that change nothing but the definition.
_DEFINITION_ONLY_STEPS = {
    StepKind.COMMIT_OPTIONS: _apply_options,
    StepKind.COMMIT_VERSION: _apply_version,
    StepKind.COMMIT_DATA: _apply_restore,
}


def _save_member(
    operation: Operation, cluster: Cluster, before: MemberSpec, spec: ClusterSpec
) -> None:
    rows = Member.objects.filter(cluster=cluster, name=before.name)
    after = next((m for m in spec.members if m.name == before.name), None)
    if after is None:
        rows.delete()
    elif after != before:
        changed: dict[str, Any] = {
            name: getattr(after, name) for name in _MEMBER_FIELDS
        }
        changed["tls"] = after.tls and after.tls.as_json()
        if after.is_stopped != before.is_stopped:
            changed["stopped_by"] = operation.actor_name
            changed["stopped_at"] = timezone.now() if after.is_stopped else None
        rows.update(**changed, **_get_location_fields(after))


def _get_location_fields(member: MemberSpec) -> dict[str, Any]:
    """Return the member's host, address and ports, which may have changed."""
    ports = {name: getattr(member, name) for name in _PORT_FIELDS}
    host = Host.objects.get(name=member.host)
    return {
        "host": host,
        "address": member.address or None,
        "published_address": member.published_address or None,
        "advertised_host": member.advertised_host,
        "bind_address": member.bind_address or None,
        **ports,
    }
