"""The API view that takes over a cluster that another panel created."""

from typing import Any

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.members.takeover import survey_takeover, take_over_cluster
from clusters.actions.policy import authorize_action
from clusters.api.base import ApiView, parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.adoption import ClusterTakeoverBody
from clusters.api.requests.members import DryRunQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.cluster_takeover import (
    ClusterTakeoverAnswer,
    JudgedTakeoverAnswer,
)
from clusters.api.throttles import CheckThrottle
from clusters.queries.members.takeover import takeover_view


class TakeOverCluster(ApiView):
    """Take over a cluster that the panel has no record of."""

    def get_throttles(self) -> list[Any]:
        return [CheckThrottle()]

    @extend_schema(
        operation_id="take_over_cluster",
        summary="Take over a cluster that another panel created",
        description="Admins only. A worker searches all usable hosts for its members. "
        "No member is restarted, and the other panel stops changing the cluster.",
        parameters=[DryRunQuery],
        request=ClusterTakeoverBody,
        responses={
            201: OpenApiResponse(ClusterTakeoverAnswer, "The panel manages it now."),
            200: OpenApiResponse(JudgedTakeoverAnswer, "A dry run."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        authorize_action(self.get_actor(), take_over_cluster)
        query = parse_query(request, DryRunQuery)
        body = ClusterTakeoverBody(data=request.data or {})
        body.is_valid(raise_exception=True)
        values = body.validated_data
        if query["dry_run"]:
            found = survey_takeover(self.get_actor(), name, panel=values["panel"])
            answer = serialize(ClusterTakeoverAnswer, takeover_view(found))
            return Response(answer | {"errors": group_by_field(found.problems)})
        found = take_over_cluster(self.get_actor(), name, **values)
        return Response(
            serialize(ClusterTakeoverAnswer, takeover_view(found)),
            status.HTTP_201_CREATED,
            headers={"Location": reverse("api:cluster", args=[name])},
        )
