"""The API view that drains a host."""

from typing import Any

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import queries
from clusters.actions.drain import drain_host
from clusters.api.base import ApiView, parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.members import DrainBody, DryRunQuery
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.moves import (
    DrainAnswer,
    DrainPlanAnswer,
    JudgedDrainAnswer,
)
from clusters.api.responses.operations import OperationAnswer
from clusters.core.members.move_arguments import parse_host_names
from clusters.queries.members.drain import DrainRequest, preview_drain


class DrainHost(ApiView):
    """Move all members off a host."""

    @extend_schema(
        operation_id="drain_host",
        summary="Move all members off a host",
        description="For admins. The host gets no new members, and each of its "
        "clusters gets one operation. If anything cannot move, nothing is changed. A "
        "repeated request returns the operations that are still running.",
        parameters=[DryRunQuery],
        request=DrainBody,
        responses={
            202: OpenApiResponse(DrainAnswer, "Accepted; workers run the operations."),
            200: OpenApiResponse(JudgedDrainAnswer, "A dry run, or nothing to move."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        query = parse_query(request, DryRunQuery)
        body = DrainBody(data=request.data or {})
        body.is_valid(raise_exception=True)
        values = body.validated_data
        wanted = DrainRequest(
            host=name,
            hosts=parse_host_names(values["hosts"]),
            wait_for_clients=values["wait_for_clients"],
        )
        if query["dry_run"]:
            plan = preview_drain(wanted)
            errors = {"operations": [], "errors": group_by_field(plan.problems)}
            return Response(serialize(DrainPlanAnswer, plan) | errors)
        drain = drain_host(self.get_actor(), wanted, accept=values["accept"])
        progress = [queries.operation_progress(each.pk) for each in drain.operations]
        answer: dict[str, Any] = serialize(DrainPlanAnswer, drain.plan)
        answer["operations"] = serialize_many(OperationAnswer, progress)
        if not progress:
            return Response(answer | {"errors": {}})
        location = reverse("api:operation", args=[progress[0].id])
        headers = {"Location": location} if len(progress) == 1 else None
        return Response(answer, status.HTTP_202_ACCEPTED, headers=headers)
