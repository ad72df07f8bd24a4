"""API views that move an external cluster's data into a managed cluster."""

from typing import ClassVar

from django.urls import URLPattern, path
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.migration.conflicts import (
    keep_target,
    overwrite_target,
    read_conflict,
)
from clusters.actions.migration.late_writes import copy_late_writes, preview_late_copy
from clusters.actions.migration.requests import (
    end_migration,
    migrate_cluster,
    preview_cut_over,
    read_migration,
    rehearse_migration,
)
from clusters.actions.token_scope import TokenScope
from clusters.api.base import parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.base import NoQuery
from clusters.api.requests.clusters import create_body
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.migration import (
    ConflictQuery,
    CutOverBody,
    CutOverPreviewBody,
    LateCopyBody,
    MigrationEndQuery,
    MigrationTargetQuery,
    RehearsalBody,
    ResolutionBody,
)
from clusters.api.responses.base import serialize
from clusters.api.responses.migration import (
    ConflictAnswer,
    CutOverPreviewAnswer,
    LateCopyAnswer,
    MigrationAnswer,
    ResolutionAnswer,
)
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.api.views.keyspace.base import KeysApiView, respond
from clusters.core.migration.late_writes import incomplete_copy_error
from clusters.queries.migration.prepare import propose_target
from clusters.queries.migration.summary import (
    summarize_migration,
    summarize_pair,
)


class Migration(KeysApiView):
    """The migration whose source or target a cluster is."""

    token_scope: ClassVar = {"GET": TokenScope.CLUSTER}
    reads_can_conflict = False

    @extend_schema(
        operation_id="show_migration",
        summary="Show the migration of a source or target",
        responses=MigrationAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        view = read_migration(self.get_actor(), name)
        return Response(serialize(MigrationAnswer, summarize_migration(view)))

    @extend_schema(
        operation_id="end_migration",
        summary="Forget a migration, and change neither cluster",
        parameters=[MigrationEndQuery],
        responses={204: None},
    )
    def delete(self, request: Request, name: str) -> Response:
        accept = parse_query(request, MigrationEndQuery)["accept"]
        end_migration(self.get_actor(), name, accept=accept.split(","))
        return Response(status=status.HTTP_204_NO_CONTENT)


class MigrationTarget(ClusterApiView):
    """The request that creates a managed cluster like an external one."""

    @extend_schema(
        operation_id="propose_migration_target",
        summary="Propose a target with the source's settings",
        parameters=[MigrationTargetQuery],
        responses=OpenApiResponse(OpenApiTypes.OBJECT, "The body of a create request."),
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, MigrationTargetQuery)
        proposed = propose_target(
            name, query["to"], query["version"], query["bind_address"]
        )
        return Response(create_body(proposed))


class Rehearsal(ClusterApiView):
    """Copies and verifies the source while it serves."""

    performs = rehearse_migration

    @extend_schema(
        operation_id="rehearse_migration",
        summary="Rehearse a migration, and predict its write pause",
        parameters=[IDEMPOTENCY_KEY],
        request=RehearsalBody,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = RehearsalBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor, given = self.get_actor(idempotency_key(request)), body.validated_data
        return accepted_response(rehearse_migration(actor, name, given["to"]))


class CutOver(ClusterApiView):
    """Replaces the target's data with the source's."""

    performs = migrate_cluster

    @extend_schema(
        operation_id="migrate_cluster",
        summary="Replace the target's data with that of the unchanging source",
        parameters=[IDEMPOTENCY_KEY, DryRunQuery],
        request=CutOverBody,
        responses={202: ACCEPTED, 200: CutOverPreviewAnswer},
    )
    def post(self, request: Request, name: str) -> Response:
        if parse_query(request, DryRunQuery)["dry_run"]:
            return self._preview(request, name)
        body = CutOverBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor, given = self.get_actor(idempotency_key(request)), body.validated_data
        return accepted_response(migrate_cluster(actor, name, given.pop("to"), **given))

    def _preview(self, request: Request, name: str) -> Response:
        body = CutOverPreviewBody(data=request.data)
        body.is_valid(raise_exception=True)
        given = body.validated_data
        pair = name, given["to"]
        found = preview_cut_over(self.get_actor(), *pair, given["client_ports"])
        errors = group_by_field(found.find_unaccepted(given["accept"]))
        summary = {**found.as_json(), **summarize_pair(*pair), "errors": errors}
        return Response(serialize(CutOverPreviewAnswer, summary))


class LateWrites(KeysApiView):
    """The writes that the source has received since the cut-over."""

    performs = copy_late_writes

    @extend_schema(
        operation_id="preview_late_writes",
        summary="Show what copying the source's late writes would do",
        responses=LateCopyAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return respond(LateCopyAnswer, preview_late_copy(self.get_actor(), name))

    @extend_schema(
        operation_id="copy_late_writes",
        summary="Copy the source's late writes, except to keys that have changed",
        description="If keys remain only on the source, the others are still copied, "
        "and the answer is a 409 with the code `keys_skipped` and the same fields.",
        request=LateCopyBody,
        responses=LateCopyAnswer,
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = LateCopyBody(data=request.data)
        body.is_valid(raise_exception=True)
        report = copy_late_writes(self.get_actor(), name, **body.validated_data)
        if not report.is_complete:
            raise incomplete_copy_error(report)
        return respond(LateCopyAnswer, report)


class LateConflict(KeysApiView):
    """A late transaction whose keys the target has with other values."""

    performs = overwrite_target

    @extend_schema(
        operation_id="compare_late_write",
        summary="Show a late transaction's keys in the source and in the target",
        parameters=[ConflictQuery],
        responses=ConflictAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        key = parse_query(request, ConflictQuery)["key"]
        return respond(ConflictAnswer, read_conflict(self.get_actor(), name, key))

    @extend_schema(
        operation_id="resolve_late_write",
        summary="Keep the target's keys, or overwrite them with a late transaction",
        request=ResolutionBody,
        responses=ResolutionAnswer,
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = ResolutionBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor, given = self.get_actor(), body.validated_data
        decide = keep_target if given.pop("decision") == "keep" else overwrite_target
        count = decide(actor, name, **given)
        return respond(ResolutionAnswer, {"count": count})


def routes() -> list[URLPattern]:
    return [
        path(f"clusters/<str:name>/migration/{rest}", view.as_view(), name=name)
        for rest, name, view in (
            ("", "migration", Migration),
            ("target/", "migration_target", MigrationTarget),
            ("rehearsal/", "migration_rehearsal", Rehearsal),
            ("cut-over/", "migration_cut_over", CutOver),
            ("late-writes/", "migration_late_writes", LateWrites),
            ("late-writes/conflict/", "migration_late_conflict", LateConflict),
        )
    ]
