"""API view for the permission to write the keys of an external cluster."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.keyspace.writes import set_key_writes_allowed
from clusters.api.base import parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.keyspace import KeyWritesBody
from clusters.api.responses.keyspace import KeyWritesAnswer
from clusters.api.views.changes import ClusterApiView
from clusters.api.views.keyspace.base import respond
from clusters.queries.key_access import key_writes_view


class KeyWrites(ClusterApiView):
    """Whether the panel may write a cluster's keys on request."""

    http_method_names = ("get", "head", "put")

    @extend_schema(
        operation_id="show_key_writes",
        summary="Show whether writing the keys of a cluster is allowed",
        responses=KeyWritesAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return respond(KeyWritesAnswer, key_writes_view(name))

    @extend_schema(
        operation_id="allow_key_writes",
        summary="Make the keys of an external cluster writable or read-only",
        request=KeyWritesBody,
        responses=KeyWritesAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = KeyWritesBody(data=request.data)
        body.is_valid(raise_exception=True)
        set_key_writes_allowed(self.get_actor(), name, **body.validated_data)
        return respond(KeyWritesAnswer, key_writes_view(name))
