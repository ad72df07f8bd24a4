"""API views for hosts."""

from typing import Any

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions.policy import authorize_action
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.hosts import HostBody, HostChangeBody, HostDeleteQuery
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.hosts import HostAnswer, HostDetailAnswer, SshKeyAnswer
from clusters.api.schema import page_serializer
from clusters.api.throttles import CheckThrottle


class Hosts(ApiView):
    """All hosts."""

    @extend_schema(
        operation_id="list_hosts",
        summary="List hosts",
        responses=page_serializer(HostAnswer),
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        hosts = serialize_many(HostAnswer, queries.host_list())
        return page_response(request, hosts, after=None)

    @extend_schema(
        operation_id="add_host",
        summary="Add a host",
        description="Admins only. A worker checks the host at once; poll it until "
        "`usable` is no longer null.",
        request=HostBody,
        responses={
            201: OpenApiResponse(HostDetailAnswer, "Added; a worker checks it.")
        },
    )
    def post(self, request: Request) -> Response:
        authorize_action(self.get_actor(), actions.add_host)
        parse_query(request, NoQuery)
        body = HostBody(data=request.data)
        body.is_valid(raise_exception=True)
        host = actions.add_host(self.get_actor(), **body.validated_data)
        return Response(
            serialize(HostDetailAnswer, queries.host_page(host.name)),
            status.HTTP_201_CREATED,
            headers={"Location": reverse("api:host", args=[host.name])},
        )


class HostDetail(ApiView):
    """One host."""

    @extend_schema(
        operation_id="show_host",
        summary="Show a host and the result of its last check",
        responses=HostDetailAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(HostDetailAnswer, queries.host_page(name)))

    @extend_schema(
        operation_id="change_host",
        summary="Change a host",
        description="Admins only. An empty value resets a field. A new address needs "
        "the host's own credentials again. If the connection changes, `usable` is "
        "null until the next check.",
        request=HostChangeBody,
        responses=HostDetailAnswer,
    )
    def patch(self, request: Request, name: str) -> Response:
        authorize_action(self.get_actor(), actions.change_host)
        parse_query(request, NoQuery)
        body = HostChangeBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.change_host(self.get_actor(), name, **body.validated_data)
        return Response(serialize(HostDetailAnswer, queries.host_page(name)))

    @extend_schema(
        operation_id="remove_host",
        summary="Remove a host that has no members",
        description="Admins only.",
        parameters=[HostDeleteQuery],
        responses={204: OpenApiResponse(description="The machine is not changed.")},
    )
    def delete(self, request: Request, name: str) -> Response:
        authorize_action(self.get_actor(), actions.remove_host)
        accept = parse_query(request, HostDeleteQuery)["accept"]
        actions.remove_host(self.get_actor(), name, accept=accept.split(","))
        return Response(status=status.HTTP_204_NO_CONTENT)


class CheckHost(ApiView):
    """Check a host ahead of schedule."""

    def get_throttles(self) -> list[Any]:
        return [CheckThrottle()]

    @extend_schema(
        operation_id="check_host",
        summary="Check a host now",
        request=None,
        responses={
            202: OpenApiResponse(
                HostAnswer,
                "The state before the check. `seen_at` changes when the check is done.",
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        actions.check_host(self.get_actor(), name)
        found = serialize(HostAnswer, queries.host_view(name))
        return Response(found, status.HTTP_202_ACCEPTED)


class SshKey(ApiView):
    """The public key with which the panel logs in to SSH hosts."""

    @extend_schema(
        operation_id="show_ssh_key",
        summary="Show the panel's public SSH key",
        responses=SshKeyAnswer,
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        key = {"public_key": queries.panel_public_key()}
        return Response(serialize(SshKeyAnswer, key))


class AcceptEngine(ApiView):
    """Accept a different Docker engine at a host's address."""

    @extend_schema(
        operation_id="accept_engine",
        summary="Accept the new Docker engine of a host",
        description="Needed after `engine_changed`. Members whose data is not on the "
        "new engine count as lost.",
        request=None,
        responses={
            200: OpenApiResponse(
                HostAnswer,
                "The state before the new check. `seen_at` changes when "
                "the check is done.",
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        actions.accept_engine(self.get_actor(), name)
        return Response(serialize(HostAnswer, queries.host_view(name)))
