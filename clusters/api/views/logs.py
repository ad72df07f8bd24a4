"""API view for the logs of a cluster's members, read once or as an event stream."""

from contextlib import closing

from django.http import HttpResponse, StreamingHttpResponse
from django.http.response import HttpResponseBase
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework import exceptions
from rest_framework.renderers import JSONRenderer
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.logs.reader import LogReader, authorize_logs
from clusters.actions.token_scope import TokenScope
from clusters.api import log_stream
from clusters.api.authentication import StreamAccess
from clusters.api.base import ApiView, parse_query
from clusters.api.errors import CONTENT_TYPE
from clusters.api.events import EVENT_STREAM, STREAM_HEADERS, EventStreamRenderer
from clusters.api.requests.logs import LogsQuery
from clusters.api.responses.base import ProblemAnswer, serialize
from clusters.api.responses.logs import LogsAnswer

_RETRY_SECONDS = 10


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
        if len(log_stream.OPEN_READERS) >= log_stream.MAX_READERS:
            raise exceptions.Throttled(wait=_RETRY_SECONDS)
        if request.accepted_renderer.media_type != EVENT_STREAM:
            return _read_once(reader)
        if request.method == "HEAD":
            return HttpResponse(content_type=EVENT_STREAM, headers=STREAM_HEADERS)
        events = log_stream.LogStream(reader, StreamAccess(request)).events()
        return StreamingHttpResponse(
            events, content_type=EVENT_STREAM, headers=STREAM_HEADERS
        )


def _read_once(reader: LogReader) -> Response:
    log_stream.OPEN_READERS.add(reader)
    try:
        with closing(reader):
            return Response(serialize(LogsAnswer, reader.read()))
    finally:
        log_stream.OPEN_READERS.discard(reader)
