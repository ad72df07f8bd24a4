"""The operation log endpoint, served as pages or as an event stream."""

import uuid
from typing import Any

from django.http import HttpResponse
from django.http.response import HttpResponseBase
from django.utils.translation import gettext_lazy as _
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework import exceptions
from rest_framework.renderers import BaseRenderer, JSONRenderer
from rest_framework.request import Request

from clusters import queries
from clusters.actions.token_scope import TokenScope
from clusters.api.authentication import StreamAccess
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import MAX_INTEGER
from clusters.api.requests.operations import EventsQuery
from clusters.api.responses.base import serialize_many
from clusters.api.responses.operations import LineAnswer
from clusters.api.schema import page_serializer
from clusters.api.stream import stream_events
from clusters.api.streaming import EVENT_STREAM, STREAM_HEADERS, stream_response
from clusters.core.text import say
from clusters.limits import Limit

STREAMS = Limit(
    what=say("operation streams"), per_user=500, total=1000, retry_seconds=10
)


class EventStreamRenderer(BaseRenderer):
    """Placeholder that lets content negotiation accept `text/event-stream`."""

    media_type = EVENT_STREAM
    format = "event-stream"
    charset = None

    def render(self, data: Any, *_: Any) -> bytes:
        raise NotImplementedError  # pragma: no cover (a stream is no rendering)


class Events(ApiView):
    """The log of one operation."""

    token_scope = TokenScope.OPERATION
    renderer_classes = (JSONRenderer, EventStreamRenderer)

    @extend_schema(
        operation_id="list_events",
        summary="Read or follow the log of an operation",
        description=(
            "With `Accept: text/event-stream`, returns a stream of `event: line` (a "
            "log line with its number as ID), `event: progress` (the operation and "
            "its steps, after each change) and `event: end`, after which the stream "
            "closes. `Last-Event-ID` resumes after a line."
        ),
        parameters=[
            EventsQuery,
            OpenApiParameter(
                "Last-Event-ID",
                type=OpenApiTypes.INT,
                location=OpenApiParameter.HEADER,
                description="For streams: only lines after this number.",
            ),
        ],
        responses={
            (200, "application/json"): page_serializer(LineAnswer),
            (200, EVENT_STREAM): OpenApiResponse(OpenApiTypes.STR, "The stream."),
        },
    )
    def get(self, request: Request, operation_id: uuid.UUID) -> HttpResponseBase:
        query = parse_query(request, EventsQuery)
        queries.operation_progress(operation_id)  # raises if it is missing
        if request.accepted_renderer.media_type == EVENT_STREAM:
            return self._stream(request, operation_id, query["after"])
        limit = query["limit"]
        found = queries.events_after(operation_id, query["after"], limit + 1)
        last = found[limit - 1].number if len(found) > limit else None
        return page_response(
            request, serialize_many(LineAnswer, found[:limit]), after=last
        )

    def _stream(
        self, request: Request, operation_id: uuid.UUID, after: int
    ) -> HttpResponseBase:
        after = _last_event_id(request, after)
        if request.method == "HEAD":
            return HttpResponse(content_type=EVENT_STREAM, headers=STREAM_HEADERS)
        content = stream_events(operation_id, after, StreamAccess(request))
        return stream_response(STREAMS.acquire(request.user.pk), content)


def _last_event_id(request: Request, after: int) -> int:
    """Return the number of the last line that the client has received."""
    given = request.headers.get("Last-Event-ID")
    if not given:
        return after
    if given.isascii() and given.isdecimal() and int(given[:11]) <= MAX_INTEGER:
        return int(given)
    message = _("Use the number of a log line.")
    raise exceptions.ValidationError({"Last-Event-ID": [message]})
