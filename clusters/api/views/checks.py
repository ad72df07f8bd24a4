"""API view for preflight checks."""

import uuid

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import queries
from clusters.api.base import ApiView, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.plans import CheckAnswer


class Check(ApiView):
    """The result of the host checks started by a dry run."""

    @extend_schema(
        operation_id="show_check",
        summary="Show the host check results of a dry run",
        responses=CheckAnswer,
    )
    def get(self, request: Request, check_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(CheckAnswer, queries.check_view(check_id)))
