"""API view for the changes of keys, read once or as an event stream."""

from contextlib import closing

from django.http import HttpResponse
from django.http.response import HttpResponseBase
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework import exceptions
from rest_framework.renderers import JSONRenderer
from rest_framework.request import Request

from clusters.actions.keyspace.watch import watch_keys
from clusters.api.authentication import StreamAccess
from clusters.api.base import parse_query
from clusters.api.errors import CONTENT_TYPE
from clusters.api.events import EventStreamRenderer
from clusters.api.key_stream import WATCHES, KeyStream
from clusters.api.requests.keyspace import KeyWatchQuery
from clusters.api.responses.base import ProblemAnswer
from clusters.api.responses.keyspace import KeyEventsAnswer
from clusters.api.streaming import EVENT_STREAM, STREAM_HEADERS, stream_response
from clusters.api.views.keyspace.base import FORBIDDEN, KeysApiView, respond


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
        watcher = watch_keys(
            self.get_actor(),
            name,
            query["prefix"],
            revision=_last_event_id(request) or query["revision"],
            with_values=query["values"],
        )
        if request.accepted_renderer.media_type != EVENT_STREAM:
            with WATCHES.acquire(request.user.pk), closing(watcher):
                return respond(KeyEventsAnswer, watcher.poll())
        if request.method == "HEAD":
            return HttpResponse(content_type=EVENT_STREAM, headers=STREAM_HEADERS)
        events = KeyStream(watcher, StreamAccess(request)).events()
        return stream_response(WATCHES.acquire(request.user.pk), events)


def _last_event_id(request: Request) -> int:
    query = KeyWatchQuery(data={"revision": request.headers.get("Last-Event-ID") or 0})
    if not query.is_valid():
        raise exceptions.ValidationError({"Last-Event-ID": query.errors["revision"]})
    return int(query.validated_data["revision"])
