"""What clients must do after an operation has replaced the data that they use."""

from clusters.core.auth.restore import RESTART_PASSWORD_CLIENTS
from clusters.core.plan import StepKind
from clusters.core.text import NOTHING, Text
from clusters.engine.steps.restore_state import read_result
from clusters.models import Operation, Snapshot
from clusters.models.operation import OperationKind, OperationState


def advise_clients(operation: Operation, state: OperationState) -> Text:
    """Cover a restore, an undo, a recovery, a cut-over and a cluster's successor.

    One that has failed may have kept the restored data.
    """
    key = ""
    if operation.kind in {OperationKind.RESTORE, OperationKind.RECOVER}:
        key = read_result(str(operation.pk), StepKind.COMMIT_DATA).get("snapshot", "")
    elif operation.kind == OperationKind.CREATE and state == OperationState.SUCCEEDED:
        request = operation.request
        key = request.get("snapshot", "") if request.get("raise_revision") else ""
    has_users = Snapshot.objects.filter(key=key, manifest__authentication=True)
    return RESTART_PASSWORD_CLIENTS if key and has_users.exists() else NOTHING
