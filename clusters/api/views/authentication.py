"""API views for etcd's authentication, users and roles.

A worker asks etcd while the request waits; 409 means that it could not.
"""

from typing import Any

from django.urls import URLPattern, path, reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.authentication import change_auth, read_auth
from clusters.api.base import parse_query
from clusters.api.fields import StrictSerializer
from clusters.api.requests.authentication import (
    AcceptQuery,
    DisableAuthBody,
    EnableAuthBody,
    EtcdRoleChangeBody,
    EtcdUserChangeBody,
    NewEtcdRoleBody,
    NewEtcdUserBody,
)
from clusters.api.requests.base import NoQuery, PageQuery
from clusters.api.responses.authentication import (
    AuthAnswer,
    AuthEventAnswer,
    EtcdRoleAnswer,
    EtcdUserAnswer,
)
from clusters.api.responses.base import ProblemAnswer, serialize, serialize_many
from clusters.api.schema import page_serializer
from clusters.api.views.changes import ManagedClusterApiView
from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.queries.authentication import AuthView, auth_events, auth_view
from clusters.queries.cluster_rows import find_cluster

_NO_ANSWER = {
    (409, "application/problem+json"): OpenApiResponse(
        ProblemAnswer, "No worker or member answers, or etcd refuses the panel."
    )
}


class AuthApiView(ManagedClusterApiView):
    """Base view that reads or changes the state in etcd."""

    def read(self, name: str) -> AuthView:
        parse_query(self.request, NoQuery)
        return auth_view(name, read_auth(self.get_actor(), name))

    def parse(self, body_type: type[StrictSerializer]) -> dict[str, Any]:
        parse_query(self.request, NoQuery)
        body = body_type(data=self.request.data)
        body.is_valid(raise_exception=True)
        return {
            field: tuple(value) if isinstance(value, list) else value
            for field, value in body.validated_data.items()
        }

    def change(self, cluster: str, kind: ChangeKind, /, **fields: Any) -> AuthView:
        change = AuthChange(kind=kind, **fields)
        return auth_view(cluster, change_auth(self.get_actor(), cluster, change))

    def remove(self, cluster: str, kind: ChangeKind, name: str) -> Response:
        accept = parse_query(self.request, AcceptQuery)["accept"]
        self.change(cluster, kind, name=name, accept=tuple(accept.split(",")))
        return Response(status=status.HTTP_204_NO_CONTENT)


class Auth(AuthApiView):
    """The authentication state of a cluster."""

    @extend_schema(
        operation_id="show_auth",
        summary="Show whether authentication is on, and etcd's users and roles",
        responses={200: AuthAnswer, **_NO_ANSWER},
    )
    def get(self, _request: Request, name: str) -> Response:
        return Response(serialize(AuthAnswer, self.read(name)))


class EnableAuth(AuthApiView):
    """Turn authentication on."""

    @extend_schema(
        operation_id="enable_auth",
        summary="Enable etcd authentication",
        description="The warnings of a 400 say which clients would be refused. If "
        "authentication is already on, nothing changes.",
        request=EnableAuthBody,
        responses=AuthAnswer,
    )
    def post(self, _request: Request, name: str) -> Response:
        fields = self.parse(EnableAuthBody)
        fields["password"] = fields.pop("root_password", None)
        view = self.change(name, ChangeKind.ENABLE, **fields)
        return Response(serialize(AuthAnswer, view))


class DisableAuth(AuthApiView):
    """Turn authentication off."""

    @extend_schema(
        operation_id="disable_auth",
        summary="Disable etcd authentication",
        description="Needs `disables_authentication` in `accept`. Users and roles "
        "are kept.",
        request=DisableAuthBody,
        responses=AuthAnswer,
    )
    def post(self, _request: Request, name: str) -> Response:
        view = self.change(name, ChangeKind.DISABLE, **self.parse(DisableAuthBody))
        return Response(serialize(AuthAnswer, view))


class Users(AuthApiView):
    """The users of a cluster."""

    @extend_schema(
        operation_id="list_etcd_users",
        summary="List all etcd users",
        responses={200: page_serializer(EtcdUserAnswer), **_NO_ANSWER},
    )
    def get(self, _request: Request, name: str) -> Response:
        results = serialize_many(EtcdUserAnswer, self.read(name).users)
        return Response({"results": results, "next": None})

    @extend_schema(
        operation_id="add_etcd_user",
        summary="Add an etcd user",
        request=NewEtcdUserBody,
        responses={201: EtcdUserAnswer},
    )
    def post(self, _request: Request, name: str) -> Response:
        fields = self.parse(NewEtcdUserBody)
        fields["grant_roles"] = fields.pop("roles")
        user = self.change(name, ChangeKind.ADD_USER, **fields).user(fields["name"])
        return _created(serialize(EtcdUserAnswer, user), "api:etcd_user", name)


class User(AuthApiView):
    """One user."""

    @extend_schema(
        operation_id="show_etcd_user",
        summary="Show an etcd user",
        responses={200: EtcdUserAnswer, **_NO_ANSWER},
    )
    def get(self, _request: Request, name: str, user: str) -> Response:
        return Response(serialize(EtcdUserAnswer, self.read(name).user(user)))

    @extend_schema(
        operation_id="change_etcd_user",
        summary="Change an etcd user's password or roles",
        request=EtcdUserChangeBody,
        responses=EtcdUserAnswer,
    )
    def patch(self, _request: Request, name: str, user: str) -> Response:
        fields = self.parse(EtcdUserChangeBody)
        fields["grant_roles"] = fields.pop("grant")
        fields["revoke_roles"] = fields.pop("revoke")
        view = self.change(name, ChangeKind.CHANGE_USER, name=user, **fields)
        return Response(serialize(EtcdUserAnswer, view.user(user)))

    @extend_schema(
        operation_id="remove_etcd_user",
        summary="Remove an etcd user",
        parameters=[AcceptQuery],
        responses={204: OpenApiResponse(description="The user was removed.")},
    )
    def delete(self, _request: Request, name: str, user: str) -> Response:
        return self.remove(name, ChangeKind.REMOVE_USER, user)


class Roles(AuthApiView):
    """The roles of a cluster."""

    @extend_schema(
        operation_id="list_etcd_roles",
        summary="List all etcd roles",
        responses={200: page_serializer(EtcdRoleAnswer), **_NO_ANSWER},
    )
    def get(self, _request: Request, name: str) -> Response:
        results = serialize_many(EtcdRoleAnswer, self.read(name).roles)
        return Response({"results": results, "next": None})

    @extend_schema(
        operation_id="add_etcd_role",
        summary="Add an etcd role",
        request=NewEtcdRoleBody,
        responses={201: EtcdRoleAnswer},
    )
    def post(self, _request: Request, name: str) -> Response:
        fields = self.parse(NewEtcdRoleBody)
        fields["grant"] = fields.pop("permissions")
        role = self.change(name, ChangeKind.ADD_ROLE, **fields).role(fields["name"])
        return _created(serialize(EtcdRoleAnswer, role), "api:etcd_role", name)


class Role(AuthApiView):
    """One role."""

    @extend_schema(
        operation_id="show_etcd_role",
        summary="Show an etcd role",
        responses={200: EtcdRoleAnswer, **_NO_ANSWER},
    )
    def get(self, _request: Request, name: str, role: str) -> Response:
        return Response(serialize(EtcdRoleAnswer, self.read(name).role(role)))

    @extend_schema(
        operation_id="change_etcd_role",
        summary="Grant or revoke an etcd role's permissions",
        request=EtcdRoleChangeBody,
        responses=EtcdRoleAnswer,
    )
    def patch(self, _request: Request, name: str, role: str) -> Response:
        fields = self.parse(EtcdRoleChangeBody)
        view = self.change(name, ChangeKind.CHANGE_ROLE, name=role, **fields)
        return Response(serialize(EtcdRoleAnswer, view.role(role)))

    @extend_schema(
        operation_id="remove_etcd_role",
        summary="Remove an etcd role",
        parameters=[AcceptQuery],
        responses={204: OpenApiResponse(description="The role was removed.")},
    )
    def delete(self, _request: Request, name: str, role: str) -> Response:
        return self.remove(name, ChangeKind.REMOVE_ROLE, role)


class Changes(ManagedClusterApiView):
    """The log of changes to users and roles."""

    @extend_schema(
        operation_id="list_auth_changes",
        summary="List the latest changes to authentication, newest first",
        parameters=[PageQuery],
        responses=page_serializer(AuthEventAnswer),
    )
    def get(self, request: Request, name: str) -> Response:
        limit = parse_query(request, PageQuery)["limit"]
        events = auth_events(find_cluster(name).name, limit)
        results = serialize_many(AuthEventAnswer, events)
        return Response({"results": results, "next": None})


def _created(body: dict[str, Any], route: str, cluster: str) -> Response:
    location = reverse(route, args=[cluster, body["name"]])
    return Response(body, status.HTTP_201_CREATED, headers={"Location": location})


def routes() -> list[URLPattern]:
    """Return the URL patterns. Names of users and roles may contain slashes."""
    table = (
        ("enable-auth/", EnableAuth, "enable_auth"),
        ("disable-auth/", DisableAuth, "disable_auth"),
        ("auth/", Auth, "auth"),
        ("auth/changes/", Changes, "auth_changes"),
        ("auth/users/", Users, "etcd_users"),
        ("auth/users/<path:user>/", User, "etcd_user"),
        ("auth/roles/", Roles, "etcd_roles"),
        ("auth/roles/<path:role>/", Role, "etcd_role"),
    )
    return [
        path(f"clusters/<str:name>/{suffix}", view.as_view(), name=name)
        for suffix, view, name in table
    ]
