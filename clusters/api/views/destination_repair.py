"""The API view that copies a destination's faulty files again."""

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.backups.destination_repair import repair_destination
from clusters.api.base import ApiView, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.destination_repair import DestinationRepairBody
from clusters.api.responses.base import serialize
from clusters.api.responses.destination_repair import DestinationRepairAnswer
from clusters.queries.backups.destination_repair import destination_repair


class RepairDestination(ApiView):
    """The missing and damaged files at a destination."""

    @extend_schema(
        operation_id="show_destination_repair",
        summary="List the files that are missing or damaged",
        responses=DestinationRepairAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(DestinationRepairAnswer, destination_repair(name)))

    @extend_schema(
        operation_id="repair_destination",
        summary="Copy the missing and damaged files again",
        request=DestinationRepairBody,
        responses={
            202: OpenApiResponse(
                DestinationRepairAnswer,
                "`pending` is empty when a worker is done. The destination's `code` "
                "reports a failure.",
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = DestinationRepairBody(data=request.data)
        body.is_valid(raise_exception=True)
        repair_destination(self.get_actor(), name, **body.validated_data)
        found = serialize(DestinationRepairAnswer, destination_repair(name))
        return Response(found, status.HTTP_202_ACCEPTED)
