"""API view for the stored metrics of a cluster."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.api.base import parse_query
from clusters.api.requests.metrics import MetricsQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.metrics import MetricsAnswer
from clusters.api.views.changes import ClusterApiView
from clusters.queries.timeline import cluster_timeline


class ClusterMetrics(ClusterApiView):
    """The metrics of a managed or external cluster."""

    @extend_schema(
        operation_id="show_metrics",
        summary="Show the metrics of a cluster's members",
        parameters=[MetricsQuery],
        responses=MetricsAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        length = parse_query(request, MetricsQuery)["range"]
        return Response(serialize(MetricsAnswer, cluster_timeline(name, length)))
