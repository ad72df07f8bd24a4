"""API views for recovery drills, their results and their schedule."""

import uuid

from django.http import StreamingHttpResponse
from django.urls import URLPattern, path
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.backups.drill import start_drill
from clusters.actions.backups.drill_export import export_drills
from clusters.actions.backups.drill_schedule import set_drill_schedule
from clusters.actions.policy import authorize_action
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.drills import (
    DrillBody,
    DrillExportQuery,
    DrillListQuery,
    DrillScheduleBody,
)
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.drills import (
    DestinationDrillsAnswer,
    DrillAnswer,
    DrillScheduleAnswer,
)
from clusters.api.schema import page_serializer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.api.views.table_export import EXPORT_RESPONSES, TableExportView
from clusters.queries.backups.drill_reports import (
    cluster_drills,
    drill_rows,
    drill_schedule,
    get_drill,
    parse_drill_filter,
)


class ClusterDrill(ClusterApiView):
    """The recovery drills of one cluster."""

    @extend_schema(
        operation_id="show_cluster_drills",
        summary="Show a cluster's last and next recovery drill at each destination",
        responses=page_serializer(DestinationDrillsAnswer),
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        results = serialize_many(DestinationDrillsAnswer, cluster_drills(name))
        return page_response(request, results, after=None)

    @extend_schema(
        operation_id="drill_cluster",
        summary="Test a recovery from a backup destination alone",
        description="Changes neither the cluster nor the destination. When the "
        "operation has ended, its `drill/` has the report.",
        parameters=[IDEMPOTENCY_KEY],
        request=DrillBody,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = DrillBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor = self.get_actor(idempotency_key(request))
        return accepted_response(start_drill(actor, name, **body.validated_data))


class OperationDrill(ApiView):
    """The result of one drill."""

    token_scope = TokenScope.OPERATION

    @extend_schema(
        operation_id="show_drill",
        summary="Show the report of a recovery drill that has ended",
        responses=DrillAnswer,
    )
    def get(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(DrillAnswer, get_drill(operation_id)))


class Drills(ApiView):
    """The results of all drills, also those of deleted clusters."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="list_drills",
        summary="List the results of recovery drills, newest first",
        parameters=[DrillListQuery],
        responses=page_serializer(DrillAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, DrillListQuery)
        rows, cursor = drill_rows(
            parse_drill_filter(query),
            self.get_actor().scope,
            before=query.get("before"),
            limit=query["limit"],
        )
        return page_response(request, serialize_many(DrillAnswer, rows), before=cursor)


class DrillExport(TableExportView):
    """All matching results as one file."""

    @extend_schema(
        operation_id="export_drills",
        summary="Download the results of recovery drills as CSV or JSON Lines",
        parameters=[DrillExportQuery],
        responses=EXPORT_RESPONSES,
    )
    def get(self, request: Request) -> StreamingHttpResponse:
        query = parse_query(request, DrillExportQuery)
        name = query["format"]
        chunks = export_drills(self.get_actor(), parse_drill_filter(query), name)
        return self.download(chunks, "drills", name)


class DrillSchedule(ApiView):
    """A destination's weekly drills."""

    http_method_names = ("get", "head", "put")

    @extend_schema(
        operation_id="show_drill_schedule",
        summary="Show a destination's drill schedule and its download size",
        responses=DrillScheduleAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(DrillScheduleAnswer, drill_schedule(name)))

    @extend_schema(
        operation_id="set_drill_schedule",
        summary="Turn a destination's weekly recovery drills on or off",
        request=DrillScheduleBody,
        responses=DrillScheduleAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        authorize_action(self.get_actor(), set_drill_schedule)
        parse_query(request, NoQuery)
        body = DrillScheduleBody(data=request.data)
        body.is_valid(raise_exception=True)
        weekly = body.validated_data["weekly_drill"]
        set_drill_schedule(self.get_actor(), name, weekly=weekly)
        return Response(serialize(DrillScheduleAnswer, drill_schedule(name)))


def routes() -> list[URLPattern]:
    views: dict[str, tuple[str, type[ApiView]]] = {
        "cluster_drill": ("clusters/<str:name>/drill/", ClusterDrill),
        "operation_drill": ("operations/<uuid:operation_id>/drill/", OperationDrill),
        "drills": ("drills/", Drills),
        "drill_export": ("drills/export/", DrillExport),
        "place_drills": ("destinations/<str:name>/drill-schedule/", DrillSchedule),
    }
    return [path(at, view.as_view(), name=name) for name, (at, view) in views.items()]
