"""API views for backup destinations."""

import uuid
from typing import Any

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions.backups.destinations import (
    approve_archives,
)
from clusters.actions.policy import authorize_action
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.destinations import (
    ArchiveApprovalBody,
    KeyApprovalBody,
    KeyBody,
    PlaceBody,
    PlaceDeleteQuery,
)
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.drills import AddedPlaceAnswer
from clusters.api.responses.snapshots import PlaceAnswer, SnapshotAnswer
from clusters.api.schema import page_serializer
from clusters.api.throttles import CheckThrottle
from clusters.queries.backups.drill_reports import drill_schedule


class Destinations(ApiView):
    """All backup destinations."""

    @extend_schema(
        operation_id="list_destinations",
        summary="List backup destinations",
        responses=page_serializer(PlaceAnswer),
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        destinations = serialize_many(PlaceAnswer, queries.destination_list())
        return page_response(request, destinations, after=None)

    @extend_schema(
        operation_id="add_destination",
        summary="Add a backup destination",
        description="A worker checks the destination immediately, lists its contents, "
        "and copies all existing and future snapshots to it.",
        request=PlaceBody,
        responses={
            201: OpenApiResponse(
                AddedPlaceAnswer, "Added; a worker checks the destination."
            )
        },
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        body = PlaceBody(data=request.data)
        body.is_valid(raise_exception=True)
        destination = actions.add_destination(
            self.get_actor(),
            body.as_request(),
            weekly_drill=body.validated_data["weekly_drill"],
        )
        return Response(
            serialize(PlaceAnswer, queries.destination_row(destination.name))
            | drill_schedule(destination.name),
            status.HTTP_201_CREATED,
            headers={"Location": reverse("api:place", args=[destination.name])},
        )


class DestinationDetail(ApiView):
    """One backup destination."""

    @extend_schema(
        operation_id="show_destination",
        summary="Show a backup destination and its status",
        responses=PlaceAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(PlaceAnswer, queries.destination_row(name)))

    @extend_schema(
        operation_id="change_destination",
        summary="Replace the credentials of a bucket or container",
        request=KeyBody,
        responses=PlaceAnswer,
    )
    def patch(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = KeyBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.change_key(self.get_actor(), name, **body.validated_data)
        return Response(serialize(PlaceAnswer, queries.destination_row(name)))

    @extend_schema(
        operation_id="remove_destination",
        summary="Remove a backup destination from the panel",
        parameters=[PlaceDeleteQuery],
        responses={204: OpenApiResponse(description="The copies there are kept.")},
    )
    def delete(self, request: Request, name: str) -> Response:
        query = parse_query(request, PlaceDeleteQuery)
        confirm, accept = query["confirm"], query["accept"].split(",")
        actions.remove_destination(
            self.get_actor(), name, confirm=confirm, accept=accept
        )
        return Response(status=status.HTTP_204_NO_CONTENT)


class KeyApproval(ApiView):
    """A destination's approval for CA keys."""

    http_method_names = ("put",)

    @extend_schema(
        operation_id="approve_destination",
        summary="Approve an encrypted destination for CA keys",
        description="Requires the Admin role. The CA keys and revocations of every "
        "cluster with TLS are then stored there.",
        request=KeyApprovalBody,
        responses=PlaceAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        authorize_action(self.get_actor(), actions.approve_destination)
        parse_query(request, NoQuery)
        body = KeyApprovalBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.approve_destination(self.get_actor(), name, **body.validated_data)
        return Response(serialize(PlaceAnswer, queries.destination_row(name)))


class ArchiveApproval(ApiView):
    """A destination's approval for archives of the panel."""

    http_method_names = ("put",)

    @extend_schema(
        operation_id="approve_destination_for_archives",
        summary="Approve an encrypted destination for panel archives",
        description="Requires the Admin role. The panel's database and keys are then "
        "stored there, daily and after changes.",
        request=ArchiveApprovalBody,
        responses=PlaceAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        authorize_action(self.get_actor(), approve_archives)
        parse_query(request, NoQuery)
        body = ArchiveApprovalBody(data=request.data)
        body.is_valid(raise_exception=True)
        approve_archives(self.get_actor(), name, **body.validated_data)
        return Response(serialize(PlaceAnswer, queries.destination_row(name)))


class SyncDestination(ApiView):
    """Open a destination again and list its contents."""

    def get_throttles(self) -> list[Any]:
        return [CheckThrottle()]

    @extend_schema(
        operation_id="check_destination",
        summary="Check a backup destination and list its snapshots",
        request=None,
        responses={
            202: OpenApiResponse(
                PlaceAnswer,
                "The state before the check. `looked_at` changes when the check is "
                "done.",
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        actions.check_destination(self.get_actor(), name)
        found = serialize(PlaceAnswer, queries.destination_row(name))
        return Response(found, status.HTTP_202_ACCEPTED)


class Fetch(ApiView):
    """Copy a snapshot from a destination to the panel's disk."""

    performs = actions.fetch_snapshot

    @extend_schema(
        operation_id="fetch_snapshot",
        summary="Copy a snapshot from a backup destination to the panel's disk",
        description="A restore does this automatically; a download requires it first.",
        request=None,
        responses={
            202: OpenApiResponse(
                SnapshotAnswer, "`is_here` is true when the copy is complete."
            )
        },
    )
    def post(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        actions.fetch_snapshot(self.get_actor(), snapshot_id)
        found = serialize(SnapshotAnswer, queries.snapshot_row(snapshot_id))
        return Response(found, status.HTTP_202_ACCEPTED)
