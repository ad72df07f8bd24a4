"""API views for hosts."""

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.hosts import HostAnswer
from clusters.api.schema import page_serializer


class Hosts(ApiView):
    """All hosts."""

    @extend_schema(
        operation_id="list_hosts",
        summary="List hosts",
        responses=page_serializer(HostAnswer),
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        hosts = serialize_many(HostAnswer, queries.host_list())
        return page_response(request, hosts, after=None)


class AcceptEngine(ApiView):
    """Accept a different Docker engine at a host's address."""

    @extend_schema(
        operation_id="accept_engine",
        summary="Accept the new Docker engine of a host",
        description="Needed after `engine_changed`. Members whose data is not on the "
        "new engine count as lost.",
        request=None,
        responses={
            200: OpenApiResponse(
                HostAnswer,
                "The state before the new check. `seen_at` changes when "
                "the check is done.",
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        actions.accept_engine(self.get_actor(), name)
        host = next(host for host in queries.host_list() if host.name == name)
        return Response(serialize(HostAnswer, host))
