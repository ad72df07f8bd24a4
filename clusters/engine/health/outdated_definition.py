"""Detect an outdated definition, and keep operations from acting on it."""

import threading
import uuid
from collections.abc import Mapping
from typing import Any

from django.db import transaction
from django.db.models import QuerySet

from clusters.core.errors import BackendError
from clusters.core.etcd.ids import as_hex
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.health.lost_keys import needs_keys
from clusters.core.members.adoption import derive_running_spec, has_left
from clusters.core.members.outdated import (
    ADVICE,
    ALWAYS_ALLOWED,
    CAUSE,
    CODE,
    OutdatedDefinition,
    describe_differences,
)
from clusters.core.observed import MemberReport, ObservedCluster, RunState
from clusters.core.outcome import Failed
from clusters.core.plan import Step, StepKind
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.takeover import records
from clusters.core.text import Text
from clusters.engine.health import unknown_cas
from clusters.engine.health.cluster_id import get_expected_cluster_id
from clusters.engine.hosts import provenance
from clusters.engine.hosts.inventory import Inventory
from clusters.models import Cluster, Operation, StepRecord
from clusters.models.compiled import compiled_once
from clusters.models.operation import OperationKind
from clusters.models.step import StepState
from clusters.models.takeovers import find_new_manager

# The time that a create waits for unrelated hosts. Other operations wait until a host
# answers or fails, because it may have members that the definition lacks.
OTHER_HOST_SECONDS = 2.0

CHANGES_HOST = {
    StepKind.CREATE_MEMBER,
    StepKind.CREATE_FOR_RAFT_SNAPSHOT,
    StepKind.START_MEMBER,
    StepKind.STOP_MEMBER,
    StepKind.REMOVE_MEMBER,
    StepKind.RESTORE_DATA,
    StepKind.REMOVE_VOLUME,
    StepKind.REMOVE_OLD_DATA,
}


class OutdatedError(Exception):
    """The operation must end without a rollback, which would be as outdated."""

    def __init__(self, evidence: tuple[Text, ...] = ()) -> None:
        super().__init__(CODE)
        self.failure = Failed(code=CODE, why=CAUSE, advice=ADVICE, evidence=evidence)


class UnknownCasError(OutdatedError):
    """The definition is outdated only in its CAs."""

    def __init__(self) -> None:
        super().__init__()
        self.failure = unknown_cas.FAILURE


class TakenOverError(OutdatedError):
    """Another panel manages the cluster now."""

    def __init__(self, name: str, manager: str) -> None:
        super().__init__()
        why, advice = records.cause_for(manager), records.advice_for(name, manager)
        self.failure = Failed(code=records.CODE, why=why, advice=advice)


class DefinitionGuard:
    """Compares the definition with the hosts whenever an operation is claimed."""

    def __init__(self, operation: Operation) -> None:
        self._operation = operation
        self._checked: set[str] = set()
        self._lacks_certificates = False
        self._lock = threading.Lock()

    def check_step(self, step: Step) -> None:
        """Check a host that did not respond earlier, before first changing it."""
        self._raise_if_taken_over()
        if step.kind not in CHANGES_HOST:
            return
        host = step.host
        with self._lock:
            if host not in self._checked:
                self.check(host)
                self._checked.add(host)
            # A new container shows the files in its volume, and a host may be back.
            if step.kind == StepKind.START_MEMBER and self._lacks_certificates:
                cluster = Cluster.objects.get(operations=self._operation)
                self._raise_if_cas_unknown(Inventory(cluster, host))

    def check(self, required: str = "") -> None:
        """Raise OutdatedError if the operation must not continue."""
        operation = self._operation
        self._raise_if_taken_over()
        cluster = Cluster.objects.filter(operations=operation).first()
        if cluster is None or operation.kind in ALWAYS_ALLOWED:
            return
        limit = OTHER_HOST_SECONDS if operation.rules.rolls_back else None
        inventory = Inventory(cluster, required, limit)
        inventory.sync_takeover_records()
        self._raise_if_taken_over()
        if self._is_suspect(inventory):
            self._raise_if_outdated(inventory)
        if not required:
            self._raise_if_cas_unknown(inventory)
        self._checked.update(inventory.hosts)

    def _raise_if_taken_over(self) -> None:
        name, kind = self._operation.cluster_name, self._operation.kind
        if kind != OperationKind.DISCONNECT and (manager := find_new_manager(name)):
            raise TakenOverError(name, manager)

    def _raise_if_cas_unknown(self, inventory: Inventory) -> None:
        operation, spec = self._operation, inventory.spec
        is_exempt = operation.rules.rolls_back or not needs_keys(operation.kind)
        if is_exempt or not spec.has_certificates:
            return
        is_unknown = unknown_cas.has_unknown_cas_on_hosts(inventory)
        if is_unknown:
            raise UnknownCasError
        self._lacks_certificates = is_unknown is None

    def _is_suspect(self, inventory: Inventory) -> bool:
        operation = self._operation
        if not operation.rules.rolls_back:
            return bool(inventory.unrecorded) or operation.rules.has_data
        # The preflight of a create reports leftovers of another cluster of its name.
        names = {member.name for member in inventory.spec.members}
        return any(
            provenance.get_creator_id(observed) == operation.pk
            or (operation.touched and observed.member in names)
            for _, observed in inventory.instances
            if observed.id in inventory.unrecorded
        )

    def _raise_if_outdated(self, inventory: Inventory) -> None:
        outdated = compare_with_hosts(inventory)
        if outdated or inventory.unrecorded:
            raise OutdatedError(outdated.differences if outdated else ())


def compare_with_hosts(inventory: Inventory) -> OutdatedDefinition | None:
    """Return the differences; None if there are none or a host stops responding."""
    cluster, spec = inventory.cluster, inventory.spec
    if not inventory.unrecorded and not _find_missing_voters(inventory):
        return None
    try:
        found = inventory.inspect()
    except BackendError:
        return None
    have_left = any(
        has_left(spec, member, found) for member in _find_missing_voters(inventory)
    )
    unchanged = Cluster.objects.filter(pk=cluster.pk, generation=cluster.generation)
    if not (inventory.unrecorded or have_left) or not unchanged.exists():
        return None
    running, known = (
        derive_running_spec(spec, found),
        as_hex(get_expected_cluster_id(cluster, spec)),
    )
    return OutdatedDefinition(
        generation=cluster.generation,
        spec=running,
        cluster_id=found.cluster_id or known,
        differences=tuple(describe_differences(spec, running, found, known)),
        unrecorded=tuple(sorted(inventory.unrecorded)),
        unidentified=() if found.listed else tuple(map(running.volume, running.peers)),
    )


def _find_missing_voters(inventory: Inventory) -> list[MemberSpec]:
    """Return voters without an instance, except those the panel began to remove."""
    present = {observed.member for _, observed in inventory.instances}
    leaving = StepRecord.objects.filter(
        operation__cluster=inventory.cluster, kind=StepKind.LEAVE_CLUSTER, fence__gt=0
    ).exclude(state=StepState.SUCCEEDED)
    return [
        member
        for member in inventory.spec.voters
        if member.host in inventory.hosts
        and member.name not in present
        and not leaving.filter(target=member.name).exists()
    ]


def detect_outdated(
    cluster: Cluster,
    spec: ClusterSpec,
    observed: ObservedCluster,
    reports: Mapping[str, MemberReport],
) -> OutdatedDefinition | None:
    """Compare during a health check, listing the hosts only on suspicion."""
    instances = [i for host in observed.hosts.values() for i in host.instances.values()]
    expected = [m for m in spec.members if observed.hosts[m.host].facts.usable]
    has_reason = (
        len(instances) < len(expected)
        or any(len(report.members) > len(spec.peers) for report in reports.values())
        # Members with unknown CAs do not show their member list.
        or any(r.error == TlsFailure.UNKNOWN_AUTHORITY for r in reports.values())
        or provenance.find_unrecorded(cluster, instances)
        or _has_stopped_an_operation(cluster)
    )
    return compare_with_hosts(Inventory(cluster)) if has_reason else None


def _has_stopped_an_operation(cluster: Cluster) -> bool:
    """Return whether an operation has ended as outdated since the last adoption."""
    since = cluster.adopted.get("at", cluster.created_at)
    stopped = _stopped_operations(cluster.pk)
    return bool(stopped) and (
        Operation.objects.filter(pk__in=stopped, finished_at__gt=since).exists()
    )


def store_adopted_ids(
    cluster: Cluster,
    spec: ClusterSpec,
    observed: ObservedCluster,
    reports: Mapping[str, MemberReport],
) -> bool:
    """Store the IDs of members that were down when adopted; return whether any."""
    pending = cluster.adopted.get("unidentified", ())
    answering = [
        member
        for member in spec.peers
        if spec.volume(member) in pending
        and reports[member.name].cluster_id
        and reports[member.name].member_id
        and (
            instance := observed.hosts[member.host].instances.get(spec.instance(member))
        )
        and instance.state == RunState.RUNNING
    ]
    if not answering:
        return False
    remaining = sorted(set(pending) - set(map(spec.volume, answering)))
    rows = Cluster.objects.filter(pk=cluster.pk, generation=cluster.generation)
    with transaction.atomic():
        if not rows.update(
            etcd_id=as_hex(reports[answering[0].name].cluster_id),
            adopted=cluster.adopted | {"unidentified": remaining},
        ):
            return False
        for member in answering:
            etcd_id = as_hex(reports[member.name].member_id)
            cluster.members.filter(name=member.name).update(etcd_id=etcd_id)
    cluster.refresh_from_db()
    return True


@compiled_once
def _stopped_operations(cluster_id: uuid.UUID) -> QuerySet[Operation, Any]:
    rows = Operation.objects.filter(cluster=cluster_id, code=CODE)
    return rows.order_by().values_list("pk", flat=True)
