"""Decide whether a failed or cancelled restore can still be rolled back."""

from django.utils import timezone

from clusters.core.errors import BackendError
from clusters.core.etcd.topology import quorum
from clusters.core.plan import StepKind
from clusters.core.plan.lifecycle import is_member_running
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.drivers.base import OfflineSnapshotSpec
from clusters.engine import wiring
from clusters.engine.hosts.inspection import inspect_host
from clusters.engine.job import Backends
from clusters.engine.operations import definition
from clusters.engine.steps.restore_state import build_commit_result
from clusters.models import Operation
from clusters.models.step import OPEN_STEP_STATES, StepState

# etcdutl writes its entries in term 1; the first leader writes in a later one.
_RESTORED_TERM = 1


def may_have_served(operation: Operation, planned: ClusterSpec) -> bool:
    """Return whether the restored members had a leader or can still elect one.

    A rollback would then discard acknowledged writes and lower the revision.
    """
    if not operation.has_started_restored_members:
        return False
    backends = wiring.build_backends(planned)
    try:
        hosts = {host: inspect_host(planned, host, backends) for host in planned.hosts}
        # Count first: without a quorum, no WAL gets a new term after it was read.
        running = sum(
            is_member_running(planned, m, hosts[m.host]) for m in planned.voters
        )
        return running >= quorum(len(planned.voters)) or any(
            _had_leader(planned, member, backends) for member in planned.voters
        )
    except BackendError:
        return True


def commit_if_started(operation: Operation) -> None:
    """Store the restored volumes in the definition if members started on them.

    For a restore that ends without a rollback, after an internal error or repeated
    crashes. Otherwise a repair or a retry would return to the old volumes.
    """
    record = operation.steps.filter(
        kind=StepKind.COMMIT_DATA, state__in=OPEN_STEP_STATES
    ).first()
    if record is None or not operation.has_started_restored_members:
        return
    record.result = build_commit_result(
        str(operation.pk), definition.get_planned_spec(operation)
    )
    record.state, record.finished_at = StepState.SUCCEEDED, timezone.now()
    record.save(update_fields=["result", "state", "finished_at"])
    definition.apply_step_result(operation, record)


def _had_leader(spec: ClusterSpec, member: MemberSpec, backends: Backends) -> bool:
    """Return whether the member's WAL shows a leader, or cannot rule one out."""
    host = inspect_host(spec, member.host, backends)
    volume = host.volumes.get(spec.volume(member))
    if volume is None or host.image is None:
        return True
    position = backends.drivers[member.host].wal_position(
        OfflineSnapshotSpec(
            volume=volume.name,
            labels=volume.labels,
            version=spec.version,
            image=host.image.pinned,
        )
    )
    return position is None or position.term > _RESTORED_TERM
