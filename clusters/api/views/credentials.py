"""API view for the panel's credentials for a cluster with authentication on."""

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.api.base import parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.credentials import LoginBody
from clusters.api.responses.base import serialize
from clusters.api.responses.credentials import LoginAnswer
from clusters.api.views.changes import ManagedClusterApiView


class ClusterCredentials(ManagedClusterApiView):
    """The panel's etcd credentials. The password is write-only."""

    http_method_names = ("get", "head", "put", "delete")

    @extend_schema(
        operation_id="show_credentials",
        summary="Show the etcd user of the stored credentials",
        responses=LoginAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(LoginAnswer, queries.cluster_credentials(name)))

    @extend_schema(
        operation_id="set_credentials",
        summary="Set the panel's etcd credentials",
        description="For clusters with authentication enabled (`etcdctl auth enable`). "
        "The credentials are tested first; if etcd rejects them, nothing changes.",
        request=LoginBody,
        responses=LoginAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = LoginBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.set_login(self.get_actor(), name, **body.validated_data)
        return Response(serialize(LoginAnswer, queries.cluster_credentials(name)))

    @extend_schema(
        operation_id="remove_credentials",
        summary="Remove the panel's etcd credentials",
        responses={204: OpenApiResponse(description="The credentials were removed.")},
    )
    def delete(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        actions.forget_login(self.get_actor(), name)
        return Response(status=status.HTTP_204_NO_CONTENT)
