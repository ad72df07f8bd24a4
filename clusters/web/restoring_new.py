"""The form that restores a snapshot as a new cluster."""

from typing import Any
from uuid import UUID

from django.http import HttpRequest

from clusters import actions, queries
from clusters.core.errors import ConflictError, SpecError
from clusters.models import Operation
from clusters.web.answers import asker


def fields(request: HttpRequest) -> tuple[str, ...]:
    """The fields whose problems this form shows itself, if it was the one sent."""
    return () if request.POST.get("way") == "in_place" else ("name",)


def submit(request: HttpRequest, snapshot_id: UUID) -> Operation:
    return actions.restore_as_new(
        asker(request),
        snapshot_id,
        request.POST.get("name", "").strip(),
        accept=request.POST.getlist("accept"),
    )


def form_context(
    request: HttpRequest,
    snapshot: queries.SnapshotRow,
    error: SpecError | ConflictError | None,
) -> dict[str, Any]:
    typed = request.POST.get("name") if error else ""
    return {"name": typed or _new_name(snapshot)}


def _new_name(snapshot: queries.SnapshotRow) -> str:
    """An uploaded one may have that of its cluster, which is not here."""
    name = snapshot.cluster
    if snapshot.uploaded and not queries.is_taken(name):
        return name
    return queries.free_name(name[:36])
