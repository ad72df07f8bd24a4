"""What clients must do after an operation has replaced the data that they use."""

from clusters.core.auth.restore import RESTART_PASSWORD_CLIENTS
from clusters.core.backups.clone import describe_credentials
from clusters.core.backups.manifest import Manifest
from clusters.core.plan import StepKind
from clusters.core.text import NOTHING, Text
from clusters.engine.steps.restore_state import read_result
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.operation import OperationKind, OperationState


def find_cloned(operation: Operation) -> Manifest | None:
    """Return the snapshot that a clone has got."""
    if "clone" not in operation.request:
        return None
    clone = Cluster.objects.filter(operations=operation)
    row = Snapshot.objects.filter(key__in=clone.values("snapshot")).first()
    return Manifest.from_json(row.manifest) if row else None


def advise_clients(operation: Operation, state: OperationState) -> Text:
    """Cover a restore, an undo, a recovery, a cut-over, a clone and a successor.

    One that has failed may have kept the restored data.
    """
    if state == OperationState.SUCCEEDED and (copied := find_cloned(operation)):
        has_tls = bool(operation.request.get("tls"))
        return describe_credentials(has_users=copied.authentication, has_tls=has_tls)
    key = ""
    if operation.kind in {OperationKind.RESTORE, OperationKind.RECOVER}:
        key = read_result(str(operation.pk), StepKind.COMMIT_DATA).get("snapshot", "")
    elif operation.kind == OperationKind.CREATE and state == OperationState.SUCCEEDED:
        key = operation.request.get("snapshot", "")
        key = "" if _has_managed_source(key) else key
    has_users = Snapshot.objects.filter(key=key, manifest__authentication=True)
    return RESTART_PASSWORD_CLIENTS if key and has_users.exists() else NOTHING


def _has_managed_source(key: str) -> bool:
    """Return whether the snapshot's cluster is still here, and so keeps its clients."""
    row = Snapshot.objects.filter(key=key).first()
    if row is None:
        return False
    named = Cluster.objects.filter(name=row.cluster_name)
    return any(one.is_managed and str(one.pk) == row.cluster_uuid for one in named)
