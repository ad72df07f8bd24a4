"""API view for the changes of keys, read once or as an event stream."""

from contextlib import closing

from django.http import HttpResponse, StreamingHttpResponse
from django.http.response import HttpResponseBase
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework import exceptions
from rest_framework.renderers import JSONRenderer
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.keyspace.watch import KeyWatcher, watch_keys
from clusters.api import key_stream
from clusters.api.authentication import StreamAccess
from clusters.api.base import parse_query
from clusters.api.errors import CONTENT_TYPE
from clusters.api.events import EVENT_STREAM, STREAM_HEADERS, EventStreamRenderer
from clusters.api.requests.keyspace import KeyWatchQuery
from clusters.api.responses.base import ProblemAnswer
from clusters.api.responses.keyspace import KeyEventsAnswer
from clusters.api.views.keyspace.base import FORBIDDEN, KeysApiView, respond

_RETRY_SECONDS = 10


class Watch(KeysApiView):
    """The changes of the keys with a prefix."""

    renderer_classes = (JSONRenderer, EventStreamRenderer)

    @extend_schema(
        operation_id="watch_keys",
        summary="Read or follow the changes of the keys with a prefix",
        description=(
            "`values` needs the Operator role. With `Accept: text/event-stream`, "
            "returns a stream of `event: keys` (the same object, with its revision as "
            "ID), `event: failure` (an outage, after which the stream continues) and "
            "`event: end`, after which the stream closes."
        ),
        parameters=[
            KeyWatchQuery,
            OpenApiParameter(
                "Last-Event-ID",
                type=OpenApiTypes.INT,
                location=OpenApiParameter.HEADER,
                description="Replaces `revision`.",
            ),
        ],
        responses={
            (200, "application/json"): KeyEventsAnswer,
            (200, EVENT_STREAM): OpenApiResponse(OpenApiTypes.STR, "The stream."),
            (429, CONTENT_TYPE): ProblemAnswer,
            **FORBIDDEN,
        },
    )
    def get(self, request: Request, name: str) -> HttpResponseBase:
        query = parse_query(request, KeyWatchQuery)
        if len(key_stream.OPEN_WATCHERS) >= key_stream.MAX_WATCHERS:
            raise exceptions.Throttled(wait=_RETRY_SECONDS)
        watcher = watch_keys(
            self.get_actor(),
            name,
            query["prefix"],
            revision=_last_event_id(request) or query["revision"],
            with_values=query["values"],
        )
        if request.accepted_renderer.media_type != EVENT_STREAM:
            return _read_once(watcher)
        if request.method == "HEAD":
            return HttpResponse(content_type=EVENT_STREAM, headers=STREAM_HEADERS)
        events = key_stream.KeyStream(watcher, StreamAccess(request)).events()
        return StreamingHttpResponse(
            events, content_type=EVENT_STREAM, headers=STREAM_HEADERS
        )


def _last_event_id(request: Request) -> int:
    query = KeyWatchQuery(data={"revision": request.headers.get("Last-Event-ID") or 0})
    if not query.is_valid():
        raise exceptions.ValidationError({"Last-Event-ID": query.errors["revision"]})
    return int(query.validated_data["revision"])


def _read_once(watcher: KeyWatcher) -> Response:
    key_stream.OPEN_WATCHERS.add(watcher)
    try:
        with closing(watcher):
            return respond(KeyEventsAnswer, watcher.poll())
    finally:
        key_stream.OPEN_WATCHERS.discard(watcher)
