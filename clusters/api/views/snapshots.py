"""API views for snapshots, their schedule, restore and recovery."""

import asyncio
import uuid
from collections.abc import AsyncGenerator
from dataclasses import asdict
from typing import Any, ClassVar

from django.http import StreamingHttpResponse
from django.shortcuts import render
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions.backups.point_in_time import (
    preview_point_in_time,
    take_point_in_time_snapshot,
)
from clusters.actions.backups.restore import preview_listed_recovery
from clusters.actions.backups.restore_dry_run import (
    preview_restore_in_place,
    preview_undo,
)
from clusters.actions.backups.snapshots import SnapshotFile
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.base import NoQuery
from clusters.api.requests.destinations import SnapshotDeleteQuery
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.point_in_time import TakeSnapshotBody, read_snapshot_body
from clusters.api.requests.snapshots import (
    RecoverBody,
    RestoreBody,
    ScheduleBody,
    SnapshotBody,
    SnapshotListQuery,
    UndoBody,
)
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.plans import PlannedStepAnswer
from clusters.api.responses.recovery import RecoveryAnswer, RecoveryDryRunAnswer
from clusters.api.responses.snapshots import (
    RestorePreviewAnswer,
    RestoreWindowAnswer,
    RewindPreviewAnswer,
    ScheduleAnswer,
    SnapshotAnswer,
    UndoPreviewAnswer,
)
from clusters.api.schema import page_serializer
from clusters.api.streaming import DOWNLOADS, stream_response
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.api.views.import_export import FileRenderer, JsonOrFile
from clusters.core.errors import (
    NotFoundError,
    PanelError,
    Problem,
    SpecError,
    as_advisory,
)
from clusters.models.clusters.cluster_scope import ClusterScope
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.dry_runs import (
    recovery_notes,
    recovery_steps,
    restore_notes,
)
from clusters.queries.backups.external import refuse_external_recovery
from clusters.queries.backups.restore_preview import preview_restore
from clusters.queries.backups.restore_window import restore_window
from clusters.queries.unlisted_destinations import unlisted_notes

_CHUNK_BYTES = 1 << 18
_PAGE = page_serializer(SnapshotAnswer)


def _snapshot_page(
    request: Request, cluster_uuid: str, scope: ClusterScope
) -> Response:
    query = parse_query(request, SnapshotListQuery)
    try:
        report_advisory(unlisted_notes())
        rows, before = queries.snapshot_list(
            cluster_uuid=cluster_uuid,
            before=str(query.get("before", "")),
            limit=query["limit"],
            scope=scope,
        )
    except NotFoundError as error:
        gone = Problem(field="before", code=error.code, text=error.text)
        raise SpecError([gone]) from error
    return page_response(request, serialize_many(SnapshotAnswer, rows), before=before)


class ClusterSnapshots(ClusterApiView):
    """The snapshots of one cluster."""

    @extend_schema(
        operation_id="list_cluster_snapshots",
        summary="List the snapshots of a cluster, newest first",
        parameters=[SnapshotListQuery],
        responses=_PAGE,
    )
    def get(self, request: Request, name: str) -> Response:
        return _snapshot_page(
            request, queries.cluster_uuid(name), self.get_actor().scope
        )

    @extend_schema(
        operation_id="take_snapshot",
        summary="Take a snapshot of a cluster",
        description="It is kept on the panel's disk. With `at` or `revision`, it has "
        "the data of that moment, and a dry run describes it.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=TakeSnapshotBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(RewindPreviewAnswer, "The result of a dry run."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        actor = self.get_actor(idempotency_key(request))
        point_in_time = read_snapshot_body(request)
        if is_dry_run:
            preview = preview_point_in_time(actor, name, **point_in_time)
            report_advisory(as_advisory(preview.cautions))
            return Response(serialize(RewindPreviewAnswer, preview))
        if point_in_time:
            return accepted_response(
                take_point_in_time_snapshot(actor, name, **point_in_time)
            )
        return accepted_response(actions.take_snapshot(actor, name))


class Schedule(ClusterApiView):
    """A cluster's snapshot schedule and retention."""

    @extend_schema(
        operation_id="show_snapshot_schedule",
        summary="Show the snapshot schedule and retention",
        responses=ScheduleAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(ScheduleAnswer, queries.snapshot_schedule(name)))

    @extend_schema(
        operation_id="change_snapshot_schedule",
        summary="Change the snapshot schedule and retention",
        request=ScheduleBody,
        responses=ScheduleAnswer,
    )
    def patch(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = ScheduleBody(data=request.data)
        body.is_valid(raise_exception=True)
        changes = dict(body.validated_data)
        accept = changes.pop("accept", ())
        actions.change_schedule(self.get_actor(), name, changes, accept=accept)
        return Response(serialize(ScheduleAnswer, queries.snapshot_schedule(name)))


class RestoreWindow(ClusterApiView):
    """The ranges and gaps of a cluster's change log."""

    @extend_schema(
        operation_id="show_restore_window",
        summary="Show which times can be restored",
        responses=RestoreWindowAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(RestoreWindowAnswer, restore_window(name)))


class Snapshots(ApiView):
    """All snapshots, also of clusters that were deleted."""

    token_scope: ClassVar = {"GET": TokenScope.FILTERED}

    @extend_schema(
        operation_id="list_snapshots",
        summary="List all snapshots, newest first",
        parameters=[SnapshotListQuery],
        responses=_PAGE,
    )
    def get(self, request: Request) -> Response:
        return _snapshot_page(request, "", self.get_actor().scope)


class Snapshot(ApiView):
    """One snapshot."""

    token_scope = TokenScope.SNAPSHOT

    @extend_schema(
        operation_id="show_snapshot",
        summary="Show a snapshot and its manifest",
        responses=SnapshotAnswer,
    )
    def get(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(SnapshotAnswer, queries.snapshot_row(snapshot_id)))

    @extend_schema(
        operation_id="change_snapshot",
        summary="Pin or unpin a snapshot",
        request=SnapshotBody,
        responses=SnapshotAnswer,
    )
    def patch(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        body = SnapshotBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.pin_snapshot(self.get_actor(), snapshot_id, **body.validated_data)
        return Response(serialize(SnapshotAnswer, queries.snapshot_row(snapshot_id)))

    @extend_schema(
        operation_id="delete_snapshot",
        summary="Delete a snapshot",
        parameters=[SnapshotDeleteQuery],
        responses={204: OpenApiResponse(description="The files are deleted shortly.")},
    )
    def delete(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        accept = parse_query(request, SnapshotDeleteQuery)["accept"].split(",")
        actions.delete_snapshot(self.get_actor(), snapshot_id, accept=accept)
        return Response(status=status.HTTP_204_NO_CONTENT)


class Verify(ApiView):
    """Verify a snapshot by a test restore."""

    performs = actions.verify_snapshot

    @extend_schema(
        operation_id="verify_snapshot",
        summary="Verify a snapshot by a test restore",
        description="Starts a temporary member from the snapshot and compares its data "
        "with the cluster's data at the time of the snapshot.",
        parameters=[IDEMPOTENCY_KEY],
        request=None,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        actor = self.get_actor(idempotency_key(request))
        return accepted_response(actions.verify_snapshot(actor, snapshot_id))


class Restore(ApiView):
    """Restore a snapshot, as a new cluster or in place."""

    performs = actions.restore_in_place

    @extend_schema(
        operation_id="restore_snapshot",
        summary="Restore a snapshot",
        description="As a new cluster (`name`), or in place, replacing the source "
        "cluster's current data (`in_place` and `confirm`).",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=RestoreBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(RestorePreviewAnswer, "The plan of a dry run."),
        },
    )
    def post(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = RestoreBody(data=request.data)
        body.is_valid(raise_exception=True)
        params = body.validated_data
        actor = self.get_actor(idempotency_key(request))
        settings = body.new_cluster_settings()
        if params["in_place"]:
            if is_dry_run:
                plan = preview_restore_in_place(
                    actor, snapshot_id, accept=params["accept"]
                )
                errors = group_by_field(plan.problems)
                notes = restore_notes(plan.name, raises=params["raise_revision"])
                answer = serialize(RestorePreviewAnswer, plan)
                return Response({**answer, "client_notes": notes, "errors": errors})
            names = ("confirm", "raise_revision", "accept")
            chosen = {name: params[name] for name in names}
            return accepted_response(
                actions.restore_in_place(actor, snapshot_id, **chosen)
            )
        require_token_scope(actor, TokenScope.REFUSED)  # it creates a cluster
        chosen = {name: params[name] for name in ("hosts", "accept")}
        if is_dry_run:
            found = preview_restore(
                snapshot_id, params["name"], settings=settings, **chosen
            )
            return Response(serialize(RestorePreviewAnswer, found))
        return accepted_response(
            actions.restore_as_new(
                actor, snapshot_id, params["name"], settings=settings, **chosen
            )
        )


class UndoRestore(ClusterApiView):
    """Return a cluster to its pre-restore data."""

    performs = actions.undo_restore

    @extend_schema(
        operation_id="undo_restore",
        summary="Undo a restore in place",
        description="A dry run needs no `confirm`.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=UndoBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(UndoPreviewAnswer, "The result of a dry run."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = UndoBody(data=request.data, partial=is_dry_run)
        body.is_valid(raise_exception=True)
        actor = self.get_actor(idempotency_key(request))
        if is_dry_run:
            accept = body.validated_data.get("accept", ())
            found = preview_undo(actor, name, accept=accept)
            raises = body.validated_data.get("raise_revision", True)
            answer = asdict(found) | {
                "client_notes": restore_notes(name, raises=raises),
                "errors": group_by_field(found.problems),
            }
            return Response(serialize(UndoPreviewAnswer, answer))
        return accepted_response(
            actions.undo_restore(actor, name, **body.validated_data)
        )


class Recover(ClusterApiView):
    """Recover a cluster that has permanently lost its quorum."""

    @extend_schema(
        operation_id="recover_cluster",
        summary="Recover a cluster that has permanently lost its quorum",
        description="Saves the data of the surviving members, then recreates all "
        "members from it.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=RecoverBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(RecoveryDryRunAnswer, "The plan of a dry run."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        refuse_external_recovery(name)
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = RecoverBody(data=request.data, partial=is_dry_run)
        body.is_valid(raise_exception=True)
        if is_dry_run:
            given = body.validated_data
            found = preview_listed_recovery(
                name, given.get("hosts", ()), given.get("snapshot", "")
            )
            errors = group_by_field(found.problems)
            steps = serialize_many(PlannedStepAnswer, recovery_steps(found))
            notes = recovery_notes(found, raises=given.get("raise_revision", True))
            plan = {"steps": steps, "client_notes": notes, "errors": errors}
            return Response({**serialize(RecoveryAnswer, found), **plan})
        actor = self.get_actor(idempotency_key(request))
        return accepted_response(
            actions.recover_cluster(actor, name, **body.validated_data)
        )


class Download(ApiView):
    """Download a snapshot file for `etcdutl snapshot restore`."""

    performs = actions.open_snapshot
    renderer_classes = (*ApiView.renderer_classes, FileRenderer)
    content_negotiation_class = JsonOrFile

    @extend_schema(
        operation_id="download_snapshot",
        summary="Download the file of a snapshot",
        description="Requires the Operator or Admin role: the file contains all of the "
        "cluster's data.",
        responses={
            (200, "application/octet-stream"): OpenApiResponse(
                OpenApiTypes.BINARY, "The file, for `etcdutl snapshot restore`."
            ),
        },
    )
    def get(self, request: Request, snapshot_id: uuid.UUID) -> StreamingHttpResponse:
        parse_query(request, NoQuery)
        # The slot also limits how many files are read for their checksums at once.
        slot = DOWNLOADS.acquire(request.user.pk)
        try:
            found = actions.open_snapshot(self.get_actor(), snapshot_id)
        except Exception:
            slot.release()
            raise
        headers = {
            "Content-Disposition": f'attachment; filename="{found.name}"',
            "Content-Length": str(found.size),
        }
        content = "application/octet-stream"
        return stream_response(slot, _read_chunks(found), content, headers)

    def handle_exception(self, exc: Exception) -> Any:
        """Show an error page to a user who followed the Download link of a page."""
        response, headers = super().handle_exception(exc), self.request.headers
        is_link = "text/html" in headers.get("Accept", "")
        if not (is_link and isinstance(exc, PanelError)) or "Authorization" in headers:
            return response
        code, problem = response.status_code, response.data
        context = {"status": code, "what": problem["detail"], "do": problem["advice"]}
        return render(self.request, "error.html", context, status=code)


async def _read_chunks(found: SnapshotFile) -> AsyncGenerator[bytes]:
    """Yield chunks asynchronously; Django would buffer a sync iterator in full."""
    with await asyncio.to_thread(found.path.open, "rb") as file:
        while chunk := await asyncio.to_thread(file.read, _CHUNK_BYTES):
            yield chunk
