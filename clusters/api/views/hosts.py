"""Places where members run."""

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.api.base import ApiView, asked, page
from clusters.api.requests.base import NoQuery
from clusters.api.responses.base import listed, shown
from clusters.api.responses.hosts import HostAnswer
from clusters.api.schema import page_of


class Hosts(ApiView):
    """Places where members run."""

    @extend_schema(
        operation_id="list_hosts",
        summary="List hosts",
        responses=page_of(HostAnswer),
    )
    def get(self, request: Request) -> Response:
        asked(request, NoQuery)
        hosts = listed(HostAnswer, queries.host_list())
        return page(request, hosts, after=None)


class AcceptEngine(ApiView):
    """Another Docker engine at the address of a host."""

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
        asked(request, NoQuery)
        actions.accept_engine(self.get_actor(), name)
        host = next(host for host in queries.host_list() if host.name == name)
        return Response(shown(HostAnswer, host))
