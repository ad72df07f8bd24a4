"""API views to list, create, show, change and delete clusters."""

from typing import ClassVar

from django.urls import reverse
from drf_spectacular.utils import (
    OpenApiExample,
    OpenApiResponse,
    extend_schema,
)
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.quick_start import example_create_body
from clusters.api.requests.adoption import AdoptBody
from clusters.api.requests.base import NoQuery
from clusters.api.requests.clusters import (
    MEMBER_SETTING_FIELDS,
    AcceptIdBody,
    AcceptSizeBody,
    ChangeBody,
    ClusterListQuery,
    CreateBody,
    CreateQuery,
    DeleteQuery,
    ProtectionBody,
)
from clusters.api.requests.members import pop_container_settings
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.clusters import (
    ClusterAnswer,
    ClusterRowAnswer,
    SpaceAnswer,
)
from clusters.api.responses.plans import (
    CheckedPlanAnswer,
    PlanAnswer,
)
from clusters.api.schema import page_serializer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.models.guards.external_rules import require_managed
from clusters.models.operation import OperationKind
from clusters.queries import ChangeRequest
from clusters.queries.texts import translate


def _cluster_response(actor: actions.Actor, name: str) -> Response:
    page = queries.cluster_page(name, scope=actor.scope)
    return Response(serialize(ClusterAnswer, page))


class Clusters(ApiView):
    """All clusters."""

    token_scope: ClassVar = {"GET": TokenScope.FILTERED}

    @extend_schema(
        operation_id="list_clusters",
        summary="List clusters",
        parameters=[ClusterListQuery],
        responses=page_serializer(ClusterRowAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, ClusterListQuery)
        rows, after = queries.cluster_list(**query, scope=self.get_actor().scope)
        results = serialize_many(ClusterRowAnswer, rows)
        return page_response(request, results, after=after)

    @extend_schema(
        operation_id="create_cluster",
        summary="Create a cluster, or preview the plan",
        parameters=[CreateQuery, IDEMPOTENCY_KEY],
        request=CreateBody,
        examples=[OpenApiExample("shop", example_create_body(), request_only=True)],
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(CheckedPlanAnswer, "The plan of a dry run."),
        },
    )
    def post(self, request: Request) -> Response:
        dry_run = parse_query(request, CreateQuery)["dry_run"]
        key = idempotency_key(request)
        body = CreateBody(data=request.data)
        body.is_valid(raise_exception=True)
        if dry_run:
            return self._plan(body)
        return accepted_response(
            actions.create_cluster(self.get_actor(key), body.as_request())
        )

    def _plan(self, body: CreateBody) -> Response:
        preview = queries.preview_cluster(body.as_request())
        check = actions.start_check(
            self.get_actor(), preview.spec, ports_may_move=preview.ports_may_move
        )
        address = reverse("api:check", args=[check.pk])
        plan = serialize(PlanAnswer, preview)
        plan["warnings"] += [
            {"code": each.code, "text": translate(each.text), "source": ""}
            for each in self.advisory
        ]
        return Response({**plan, "check": address})


class Cluster(ClusterApiView):
    """One cluster."""

    @extend_schema(
        operation_id="show_cluster", summary="Show a cluster", responses=ClusterAnswer
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return _cluster_response(self.get_actor(), name)

    @extend_schema(
        operation_id="change_cluster",
        summary="Change etcd options, container settings or automatic maintenance",
        description="Changes to `options`, `image`, `memory`, `cpus`, `labels` or "
        "`bind_address` are applied to one member at a time, as an operation (202). If "
        "a member fails to start, all changes are rolled back.",
        parameters=[IDEMPOTENCY_KEY],
        request=ChangeBody,
        responses={200: ClusterAnswer, 202: ACCEPTED},
    )
    def patch(self, request: Request, name: str) -> Response:
        require_managed(name)
        parse_query(request, NoQuery)
        body = ChangeBody(data=request.data)
        body.is_valid(raise_exception=True)
        changes = dict(body.validated_data)
        if changes.keys() & MEMBER_SETTING_FIELDS:
            options, container = (
                changes.pop("options", {}),
                pop_container_settings(changes),
            )
            address = changes.pop("bind_address", "")
            change_request = ChangeRequest(
                kind=OperationKind.BIND if address else OperationKind.CONFIGURE,
                options=options,
                container=container,
                bind_address=address,
            )
            actor = self.get_actor(idempotency_key(request))
            return accepted_response(
                actions.change_members(actor, name, change_request, **changes)
            )
        generation = changes.pop("generation", None)
        actions.change_cluster(self.get_actor(), name, changes, generation)
        return _cluster_response(self.get_actor(), name)

    @extend_schema(
        operation_id="delete_cluster",
        summary="Delete a cluster and all its data",
        parameters=[DeleteQuery, IDEMPOTENCY_KEY],
        responses={202: ACCEPTED},
    )
    def delete(self, request: Request, name: str) -> Response:
        query = parse_query(request, DeleteQuery)
        actor = self.get_actor(idempotency_key(request))
        return accepted_response(actions.delete_cluster(actor, name, **query))


class Protection(ClusterApiView):
    """Whether a cluster can be deleted or disconnected."""

    http_method_names = ("put",)
    performs = actions.set_protected

    @extend_schema(
        operation_id="protect_cluster",
        summary="Protect a cluster from deletion, or remove the protection",
        request=ProtectionBody,
        responses=ClusterAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = ProtectionBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.set_protected(self.get_actor(), name, **body.validated_data)
        return _cluster_response(self.get_actor(), name)


class Space(ClusterApiView):
    """The database usage of one cluster."""

    @extend_schema(
        operation_id="show_space",
        summary="Show the database size and its history",
        responses=SpaceAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(SpaceAnswer, queries.database_space(name)))


class Adopt(ClusterApiView):
    """Update an outdated definition from the running members."""

    performs = actions.adopt_members

    @extend_schema(
        operation_id="adopt_members",
        summary="Update an outdated configuration from the running members",
        description="Needed after `definition_outdated`, when the panel was restored "
        "from a backup. No member is restarted.",
        request=AdoptBody,
        responses={
            200: OpenApiResponse(
                ClusterAnswer, "The cluster. Its state is unknown until the next check."
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = AdoptBody(data=request.data or {})
        body.is_valid(raise_exception=True)
        actions.adopt_members(self.get_actor(), name, **body.validated_data)
        return _cluster_response(self.get_actor(), name)


class AcceptId(ClusterApiView):
    """Accept a changed cluster ID, or data older than previously observed."""

    @extend_schema(
        operation_id="accept_cluster_id",
        summary="Accept the members' current cluster ID and data",
        description="Needed after `other_id` or `data_anew`, for example when you "
        "restored a backup.",
        request=AcceptIdBody,
        responses={
            200: OpenApiResponse(
                ClusterAnswer, "The cluster. Its health summary is from the last check."
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = AcceptIdBody(data=request.data or {})
        body.is_valid(raise_exception=True)
        actions.accept_cluster_id(self.get_actor(), name, **body.validated_data)
        return _cluster_response(self.get_actor(), name)


class AcceptSize(ClusterApiView):
    """Accept that an external cluster has fewer voters, or keeps its learners."""

    @extend_schema(
        operation_id="accept_cluster_size",
        summary="Accept an external cluster's current voters and learners",
        description="Ends `fewer_voters` and `unpromoted_learner`.",
        request=AcceptSizeBody,
        responses={
            200: OpenApiResponse(
                ClusterAnswer, "The cluster. Its health summary is from the last check."
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = AcceptSizeBody(data=request.data or {})
        body.is_valid(raise_exception=True)
        actions.accept_cluster_size(self.get_actor(), name, **body.validated_data)
        return _cluster_response(self.get_actor(), name)
