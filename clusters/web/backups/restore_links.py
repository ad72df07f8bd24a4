"""The link to retry a restore that could not raise the revision."""

from django.urls import reverse

from clusters.models import Operation, Snapshot
from clusters.models.operation import OperationKind
from clusters.queries import OperationProgress


def keep_revision_url(operation: OperationProgress) -> str:
    """Return the confirmation page's URL, with "Raise the revision" cleared.

    It is empty for a migration, which always raises the revision.
    """
    request = Operation.objects.values_list("request", flat=True).get(pk=operation.id)
    if "migration" in request:
        return ""
    if operation.kind == OperationKind.RECOVER:
        page = reverse("cluster_recover", args=[operation.cluster])
    elif request.get("undo"):
        page = reverse("undo_restore", args=[operation.cluster])
    elif point := request.get("point"):
        page = reverse("cluster_restore", args=[operation.cluster])
        source = Snapshot.id_of(point["snapshot"]) if point["snapshot"] else ""
        query = f"revision={point['revision']}&history={source}"
        return f"{page}?{query}&keep_revision=1#id_confirm"
    else:
        page = reverse("snapshot_restore", args=[Snapshot.id_of(request["snapshot"])])
    return f"{page}?keep_revision=1#id_confirm"
