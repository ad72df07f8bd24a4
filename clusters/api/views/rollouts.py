"""API views that apply a file, upgrade many clusters, and follow either."""

import uuid

from django.urls import URLPattern, path, reverse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.rollouts import requests
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.base import NoQuery
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.rollouts import ApplyQuery, RolloutCommandBody, UpgradesBody
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.rollouts import (
    RolloutAnswer,
    RolloutListAnswer,
    RolloutPlanAnswer,
)
from clusters.api.views.keyspace.base import respond
from clusters.api.views.snapshot_upload import PassthroughParser
from clusters.core.rollouts.fields import MAX_FILE_BYTES, build_schema
from clusters.queries.rollouts.views import merge_advisory, rollout_list, rollout_view

_PLANNED = {
    200: OpenApiResponse(RolloutPlanAnswer, "A dry run, or nothing differs."),
    202: OpenApiResponse(RolloutPlanAnswer, "Accepted; a worker runs the rollout."),
}


class _RolloutView(ApiView):
    token_scope = TokenScope.FILTERED


class Apply(_RolloutView):
    """Definitions of clusters."""

    parser_classes = (PassthroughParser,)

    @extend_schema(
        operation_id="apply",
        summary="Create and change clusters to match a file",
        description="The body is YAML or JSON; `apply/schema/` describes it.",
        parameters=[ApplyQuery],
        request={
            "application/json": OpenApiTypes.OBJECT,
            "application/yaml": OpenApiTypes.STR,
        },
        responses=_PLANNED,
    )
    def post(self, request: Request) -> Response:
        query = parse_query(request, ApplyQuery)
        run = requests.preview_apply if query["dry_run"] else requests.apply_file
        content = request.read(MAX_FILE_BYTES + 1)
        accept = query["accept"].replace(",", " ").split()
        return _respond(
            run(self.get_actor(), content, accept, in_window=query["in_window"])
        )


class ApplySchema(ApiView):
    """The format of a file of definitions."""

    token_scope = TokenScope.UNRESTRICTED

    @extend_schema(
        operation_id="show_apply_schema",
        summary="Show the JSON Schema of a file for apply",
        responses=OpenApiTypes.OBJECT,
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        return Response(build_schema())


class Upgrades(_RolloutView):
    """The upgrade of several clusters."""

    @extend_schema(
        operation_id="upgrade_clusters",
        summary="Upgrade clusters in turn, over several minor versions",
        parameters=[DryRunQuery],
        request=UpgradesBody,
        responses=_PLANNED,
    )
    def post(self, request: Request) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = UpgradesBody(data=request.data)
        body.is_valid(raise_exception=True)
        accept = body.validated_data.pop("accept")
        run = requests.preview_upgrades if is_dry_run else requests.upgrade_clusters
        wanted = requests.UpgradeRequest(**body.validated_data)
        return _respond(run(self.get_actor(), wanted, accept))


class Rollouts(_RolloutView):
    """The latest rollouts."""

    @extend_schema(
        operation_id="list_rollouts",
        summary="List the latest 50 rollouts",
        responses=RolloutListAnswer,
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        rows = rollout_list(self.get_actor().scope)
        return Response({"results": serialize_many(RolloutAnswer, rows)})


class Rollout(_RolloutView):
    """One rollout."""

    @extend_schema(
        operation_id="show_rollout", summary="Show a rollout", responses=RolloutAnswer
    )
    def get(self, request: Request, rollout_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        found = rollout_view(rollout_id, self.get_actor().scope)
        return Response(serialize(RolloutAnswer, found))

    @extend_schema(
        operation_id="control_rollout",
        summary="Pause, resume, continue or cancel a rollout",
        description="An operation that is running continues. After a failure, "
        "`continue` tries that cluster again, and `skip` goes on without it.",
        request=RolloutCommandBody,
        responses=RolloutAnswer,
    )
    def post(self, request: Request, rollout_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        body = RolloutCommandBody(data=request.data)
        body.is_valid(raise_exception=True)
        requests.control_rollout(self.get_actor(), rollout_id, **body.validated_data)
        return self.get(request, rollout_id)


def _respond(plan: requests.RolloutPlan) -> Response:
    errors = group_by_field(merge_advisory(plan.problems))
    response = respond(RolloutPlanAnswer, plan, errors=errors)
    if plan.rollout:
        response.status_code = status.HTTP_202_ACCEPTED
        response["Location"] = reverse("api:rollout", args=[plan.rollout])
    return response


def routes() -> list[URLPattern]:
    return [
        path("apply/", Apply.as_view(), name="apply"),
        path("apply/schema/", ApplySchema.as_view(), name="apply_schema"),
        path("upgrades/", Upgrades.as_view(), name="upgrades"),
        path("rollouts/", Rollouts.as_view(), name="rollouts"),
        path("rollouts/<uuid:rollout_id>/", Rollout.as_view(), name="rollout"),
    ]
