"""The links from an operation to the restore that would follow it."""

from urllib.parse import urlencode

from django.urls import reverse

from clusters.core.keyspace.undo import DELETED_AT
from clusters.core.plan import StepKind
from clusters.models import Operation, Snapshot
from clusters.models.operation import OperationKind, OperationState
from clusters.queries import OperationProgress


def find_undo_url(operation: OperationProgress) -> str:
    """Return the URL to undo the other deletes, or those of an unfinished rename."""
    kinds = OperationKind.RESTORE_KEYS, OperationKind.IMPORT_KEYS
    if not (operation.kind in kinds and operation.is_over and operation.cluster_exists):
        return ""
    rows, query = Operation.objects.filter(pk=operation.id), {}
    if operation.kind == OperationKind.RESTORE_KEYS:
        request = rows.values_list("request", flat=True).get()
        if others := request.get("others"):
            prefix = request["selection"]["prefix"]
            query = {"prefix": prefix, "delete": ",".join(others)}
    elif operation.state != OperationState.SUCCEEDED:  # else its advice has the link
        renames = rows.filter(
            steps__kind=StepKind.IMPORT_KEYS, steps__progress__has_key=DELETED_AT
        )
        query = {"delete": str(operation.id)} if renames.exists() else {}
    page = reverse("cluster_restore", args=[operation.cluster])
    return f"{page}?{urlencode({'what': 'keys'} | query)}" if query else ""


def keep_revision_url(operation: OperationProgress) -> str:
    """Return the URL of the request's form, set to keep the revision.

    It is empty for a migration, which always raises the revision.
    """
    request = Operation.objects.values_list("request", flat=True).get(pk=operation.id)
    if "migration" in request:
        return ""
    is_new = operation.kind == OperationKind.CREATE
    query: dict[str, object] = {"goal": "copy"} if is_new else {}
    if operation.kind == OperationKind.RECOVER:
        page = reverse("cluster_recover", args=[operation.cluster])
    elif request.get("undo"):
        page = reverse("undo_restore", args=[operation.cluster])
    elif clone := request.get("clone"):
        page = reverse("cluster_clone", args=[clone["source"]])
    elif point := request.get("point"):
        stored = Snapshot.objects.filter(key=point["snapshot"]).first()
        name = stored.cluster_name if stored and is_new else operation.cluster
        page = reverse("cluster_restore", args=[name])
        source = Snapshot.id_of(point["snapshot"]) if point["snapshot"] else ""
        query |= {"revision": point["revision"], "history": source}
    else:
        page = reverse("snapshot_restore", args=[Snapshot.id_of(request["snapshot"])])
    field = "id_name" if is_new else "id_confirm"
    return f"{page}?{urlencode(query | {'keep_revision': 1})}#{field}"
