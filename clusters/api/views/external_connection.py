"""API views to connect an external cluster and to change its connection."""

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions
from clusters.api.base import ApiView, parse_query
from clusters.api.requests.external_connection import (
    ConnectBody,
    ConnectionChangeBody,
    ConnectQuery,
)
from clusters.api.responses.base import serialize
from clusters.api.responses.external_connection import ConnectionPreviewAnswer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.core.external.request import ConnectionChange, ConnectRequest


class ExternalClusters(ApiView):
    """Connect clusters; they are then listed with the managed ones."""

    @extend_schema(
        operation_id="connect_cluster",
        summary="Connect a cluster that already runs, or test the connection",
        description="Nothing is written to the cluster. If the operation succeeds, the "
        "cluster is at `/clusters/{name}/`; otherwise its credentials are deleted and "
        "the name is free again.",
        parameters=[ConnectQuery, IDEMPOTENCY_KEY],
        request=ConnectBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(ConnectionPreviewAnswer, "The result of a dry run."),
        },
    )
    def post(self, request: Request) -> Response:
        dry_run = parse_query(request, ConnectQuery)["dry_run"]
        actor = self.get_actor(idempotency_key(request))
        body = ConnectBody(data=request.data)
        body.is_valid(raise_exception=True)
        wanted = ConnectRequest(**body.validated_data)
        if dry_run:
            preview = actions.examine_external_cluster(actor, wanted)
            return Response(serialize(ConnectionPreviewAnswer, preview))
        return accepted_response(actions.connect_cluster(actor, wanted))


class Connection(ClusterApiView):
    """The endpoints and credentials of an external cluster."""

    @extend_schema(
        operation_id="change_connection",
        summary="Change the endpoints or credentials of an external cluster",
        description="The new settings are saved only if they lead to the same cluster. "
        "With a new endpoint, `via`, `server_name` or `ca`, give `key` and `password` "
        "again. Only an admin can change `via`, or the endpoints behind it.",
        parameters=[ConnectQuery],
        request=ConnectionChangeBody,
        responses=ConnectionPreviewAnswer,
    )
    def patch(self, request: Request, name: str) -> Response:
        dry_run = parse_query(request, ConnectQuery)["dry_run"]
        body = ConnectionChangeBody(data=request.data)
        body.is_valid(raise_exception=True)
        given = dict(body.validated_data)
        generation = given.pop("generation", None)
        preview = actions.change_connection(
            self.get_actor(),
            name,
            ConnectionChange(**given),
            generation=generation,
            dry_run=dry_run,
        )
        return Response(serialize(ConnectionPreviewAnswer, preview))
