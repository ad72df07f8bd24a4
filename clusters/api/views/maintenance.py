"""API view for the permission to maintain an external cluster."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions import set_maintenance_allowed
from clusters.api.base import parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.maintenance import MaintenanceBody
from clusters.api.responses.base import serialize
from clusters.api.responses.maintenance import MaintenanceAnswer
from clusters.api.views.changes import ClusterApiView
from clusters.queries.external.maintenance import maintenance_view


class Maintenance(ClusterApiView):
    """Whether the panel may change an external cluster on request."""

    http_method_names = ("get", "head", "put")
    reads_can_conflict = True

    @extend_schema(
        operation_id="show_maintenance",
        summary="Show whether maintenance of an external cluster is allowed",
        responses=MaintenanceAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(MaintenanceAnswer, maintenance_view(name)))

    @extend_schema(
        operation_id="allow_maintenance",
        summary="Allow or withdraw maintenance of an external cluster",
        description="Maintenance is compacting, defragmenting, clearing alarms and "
        "moving the leader. Each runs only on request.",
        request=MaintenanceBody,
        responses=MaintenanceAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = MaintenanceBody(data=request.data)
        body.is_valid(raise_exception=True)
        set_maintenance_allowed(self.get_actor(), name, **body.validated_data)
        return Response(serialize(MaintenanceAnswer, maintenance_view(name)))
