"""API views for notification channels and the heartbeat. All require the Admin role."""

from dataclasses import asdict
from typing import Any

from django.urls import URLPattern, path, reverse
from drf_spectacular.utils import OpenApiParameter, OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions
from clusters.actions.notifications.channels import SavedChannel
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.channels import ChannelBody, ChannelChangeBody, HeartbeatBody
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.channels import (
    ChannelAnswer,
    DeliveryAnswer,
    HeartbeatAnswer,
    SavedChannelAnswer,
)
from clusters.api.schema import PanelSchema, page_serializer
from clusters.queries.notifications.channels import (
    channel_list,
    channel_row,
    delivery_log,
    delivery_row,
)
from clusters.queries.notifications.heartbeat import heartbeat_row

_CHANNEL = OpenApiParameter(
    "channel", str, OpenApiParameter.PATH, description="The channel's ID or name."
)


class _AdminSchema(PanelSchema):
    """Reads, too, can be refused for the user's role."""

    def _problems(self, operation: dict[str, Any]) -> tuple[int, ...]:
        return (*super()._problems(operation), status.HTTP_403_FORBIDDEN)


class _AdminView(ApiView):
    """Refuses other roles before it reads the body. No route has query parameters."""

    schema = _AdminSchema()

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)
        actions.authorize_notifications(self.get_actor())
        parse_query(request, NoQuery)


def _saved(saved: SavedChannel) -> dict[str, Any]:
    row = asdict(channel_row(saved.id))
    return serialize(SavedChannelAnswer, row | {"secret": saved.secret})


class Channels(_AdminView):
    """All notification channels."""

    @extend_schema(
        operation_id="list_channels",
        summary="List notification channels",
        responses=page_serializer(ChannelAnswer),
    )
    def get(self, request: Request) -> Response:
        rows = serialize_many(ChannelAnswer, channel_list())
        return page_response(request, rows, after=None)

    @extend_schema(
        operation_id="add_channel",
        summary="Add a notification channel",
        description="The channel gets the alerts that already fire.",
        request=ChannelBody,
        responses={201: SavedChannelAnswer},
    )
    def post(self, request: Request) -> Response:
        body = ChannelBody(data=request.data)
        body.is_valid(raise_exception=True)
        saved = actions.add_channel(self.get_actor(), body.as_request())
        location = {"Location": reverse("api:channel", args=[saved.id])}
        return Response(_saved(saved), status.HTTP_201_CREATED, headers=location)


@extend_schema(parameters=[_CHANNEL])
class ChannelDetail(_AdminView):
    """One notification channel."""

    @extend_schema(
        operation_id="show_channel",
        summary="Show a notification channel and its state",
        responses=ChannelAnswer,
    )
    def get(self, _request: Request, channel: str) -> Response:
        return Response(serialize(ChannelAnswer, channel_row(channel)))

    @extend_schema(
        operation_id="change_channel",
        summary="Change, disable or enable a notification channel",
        request=ChannelChangeBody,
        responses=SavedChannelAnswer,
    )
    def patch(self, request: Request, channel: str) -> Response:
        body = ChannelChangeBody(data=request.data)
        body.is_valid(raise_exception=True)
        saved = actions.change_channel(self.get_actor(), channel, body.as_request())
        return Response(_saved(saved))

    @extend_schema(
        operation_id="remove_channel",
        summary="Remove a notification channel and its delivery log",
        responses={204: OpenApiResponse(description="Removed.")},
    )
    def delete(self, _request: Request, channel: str) -> Response:
        actions.remove_channel(self.get_actor(), channel)
        return Response(status=status.HTTP_204_NO_CONTENT)


class ChannelTest(_AdminView):
    """A test message."""

    @extend_schema(
        operation_id="test_channel",
        summary="Send a test notification",
        parameters=[_CHANNEL],
        request=None,
        responses={
            202: OpenApiResponse(
                DeliveryAnswer, "A worker sends it. The delivery log has the result."
            )
        },
    )
    def post(self, _request: Request, channel: str) -> Response:
        delivery = actions.send_test_notification(self.get_actor(), channel)
        return Response(
            serialize(DeliveryAnswer, delivery_row(delivery)),
            status.HTTP_202_ACCEPTED,
            headers={"Location": reverse("api:deliveries", args=[delivery.channel_id])},
        )


class ChannelSecret(_AdminView):
    """A webhook's signing secret."""

    @extend_schema(
        operation_id="replace_channel_secret",
        summary="Replace the signing secret of a webhook",
        parameters=[_CHANNEL],
        request=None,
        responses=SavedChannelAnswer,
    )
    def post(self, _request: Request, channel: str) -> Response:
        saved = actions.replace_channel_secret(self.get_actor(), channel)
        return Response(_saved(saved))


class Deliveries(_AdminView):
    """A channel's delivery log."""

    @extend_schema(
        operation_id="list_deliveries",
        summary="List the deliveries of a channel, newest first",
        parameters=[_CHANNEL],
        responses=page_serializer(DeliveryAnswer),
    )
    def get(self, request: Request, channel: str) -> Response:
        rows = serialize_many(DeliveryAnswer, delivery_log(channel))
        return page_response(request, rows, after=None)


class HeartbeatDetail(_AdminView):
    """The heartbeat URL."""

    http_method_names = ("get", "head", "put", "delete")

    @extend_schema(
        operation_id="show_heartbeat",
        summary="Show the heartbeat and its last result",
        responses=HeartbeatAnswer,
    )
    def get(self, _request: Request) -> Response:
        return Response(serialize(HeartbeatAnswer, heartbeat_row()))

    @extend_schema(
        operation_id="set_heartbeat",
        summary="Set the heartbeat URL",
        description="A worker requests it every minute while alerts are evaluated.",
        request=HeartbeatBody,
        responses=HeartbeatAnswer,
    )
    def put(self, request: Request) -> Response:
        body = HeartbeatBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.set_heartbeat(self.get_actor(), body.validated_data["url"])
        return Response(serialize(HeartbeatAnswer, heartbeat_row()))

    @extend_schema(
        operation_id="remove_heartbeat",
        summary="Turn the heartbeat off",
        responses={204: OpenApiResponse(description="The URL is removed.")},
    )
    def delete(self, _request: Request) -> Response:
        actions.remove_heartbeat(self.get_actor())
        return Response(status=status.HTTP_204_NO_CONTENT)


def routes() -> list[URLPattern]:
    one = "channels/<str:channel>/"
    return [
        path("channels/", Channels.as_view(), name="channels"),
        path(one, ChannelDetail.as_view(), name="channel"),
        path(f"{one}test/", ChannelTest.as_view(), name="test_channel"),
        path(f"{one}secret/", ChannelSecret.as_view(), name="channel_secret"),
        path(f"{one}deliveries/", Deliveries.as_view(), name="deliveries"),
        path("heartbeat/", HeartbeatDetail.as_view(), name="heartbeat"),
    ]
