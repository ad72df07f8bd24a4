"""API view for the logs of a cluster's members, read once or as an event stream."""

from contextlib import closing

from django.http import HttpResponse
from django.http.response import HttpResponseBase
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework.renderers import JSONRenderer
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.logs.reader import LogReader, authorize_logs
from clusters.actions.token_scope import TokenScope
from clusters.api.authentication import StreamAccess
from clusters.api.base import ApiView, parse_query
from clusters.api.errors import CONTENT_TYPE
from clusters.api.events import EventStreamRenderer
from clusters.api.log_stream import LOG_READERS, LogStream
from clusters.api.requests.logs import LogsQuery
from clusters.api.responses.base import ProblemAnswer, serialize
from clusters.api.responses.logs import LogsAnswer
from clusters.api.streaming import EVENT_STREAM, STREAM_HEADERS, stream_response


class Logs(ApiView):
    """The merged logs of a cluster's members."""

    token_scope = TokenScope.CLUSTER
    reads_can_conflict = True
    renderer_classes = (JSONRenderer, EventStreamRenderer)

    @extend_schema(
        operation_id="read_logs",
        summary="Read or follow the logs of a cluster's members",
        description=(
            "Needs the Operator role. With `Accept: text/event-stream`, returns a "
            "stream of `event: logs` (the same object, with its cursor as ID) and "
            "`event: end`, after which the stream closes."
        ),
        parameters=[
            LogsQuery,
            OpenApiParameter(
                "Last-Event-ID",
                type=OpenApiTypes.STR,
                location=OpenApiParameter.HEADER,
                description="Replaces `cursor`.",
            ),
        ],
        responses={
            (200, "application/json"): LogsAnswer,
            (200, EVENT_STREAM): OpenApiResponse(OpenApiTypes.STR, "The stream."),
            (403, CONTENT_TYPE): ProblemAnswer,
            (429, CONTENT_TYPE): ProblemAnswer,
        },
    )
    def get(self, request: Request, name: str) -> HttpResponseBase:
        actor = self.get_actor()
        authorize_logs(actor, name)
        params = parse_query(request, LogsQuery)
        params["cursor"] = request.headers.get("Last-Event-ID") or params["cursor"]
        reader = LogReader(actor, name, params)
        if request.accepted_renderer.media_type != EVENT_STREAM:
            with LOG_READERS.acquire(request.user.pk), closing(reader):
                return Response(serialize(LogsAnswer, reader.read()))
        if request.method == "HEAD":
            return HttpResponse(content_type=EVENT_STREAM, headers=STREAM_HEADERS)
        events = LogStream(reader, StreamAccess(request)).events()
        return stream_response(LOG_READERS.acquire(request.user.pk), events)
