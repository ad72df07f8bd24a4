"""API view that lets a restored or superseded panel make changes."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.takeover import take_over
from clusters.api.base import ApiView, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.takeover import PanelTakeoverAnswer
from clusters.queries.takeover import takeover_status


class PanelTakeover(ApiView):
    """The takeover of the whole panel."""

    http_method_names = ("get", "head", "post")

    @extend_schema(
        operation_id="show_takeover",
        summary="Show whether this panel makes changes",
        responses=PanelTakeoverAnswer,
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(PanelTakeoverAnswer, takeover_status()))

    @extend_schema(
        operation_id="take_over_panel",
        summary="Let this panel make changes, in place of any other copy",
        description="Needs the Admin role. A panel that makes changes stays as it is.",
        request=None,
        responses=PanelTakeoverAnswer,
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        take_over(self.get_actor())
        return Response(serialize(PanelTakeoverAnswer, takeover_status()))
