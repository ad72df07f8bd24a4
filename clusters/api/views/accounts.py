"""API views for the panel's users and their API tokens."""

from dataclasses import asdict

from django.urls import URLPattern, path, reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions
from clusters.actions.accounts import named_users, token_listing
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.errors import CONTENT_TYPE
from clusters.api.requests.accounts import (
    ApiTokenBody,
    ApiTokenListQuery,
    ApiTokenRevokeQuery,
    PanelUserBody,
    PanelUserChangeBody,
    PanelUserDeleteQuery,
    PanelUserListQuery,
)
from clusters.api.requests.base import NoQuery
from clusters.api.responses.accounts import (
    ApiTokenAnswer,
    IdentityAnswer,
    NewApiTokenAnswer,
    NewPanelUserAnswer,
    PanelUserAnswer,
    PasswordLinkAnswer,
)
from clusters.api.responses.base import ProblemAnswer, serialize, serialize_many
from clusters.api.schema import page_serializer
from clusters.core.errors import NotFoundError, Problem, SpecError

_NO_STORE = {"Cache-Control": "no-store"}
_FORBIDDEN = {(403, CONTENT_TYPE): OpenApiResponse(ProblemAnswer, "Forbidden")}
_LAST_ADMIN = "The last admin who can log in is refused with `last_superuser`."


def routes() -> list[URLPattern]:
    return [
        path("me/", Me.as_view(), name="me"),
        path("users/", Users.as_view(), name="panel_users"),
        path("users/<str:user>/", User.as_view(), name="panel_user"),
        path(
            "users/<str:user>/password-link/",
            PasswordLink.as_view(),
            name="password_link",
        ),
        path("api-tokens/", ApiTokens.as_view(), name="api_tokens"),
        path("api-tokens/<str:key>/", ApiToken.as_view(), name="api_token"),
    ]


class Me(ApiView):
    """The requesting user."""

    token_scope = TokenScope.UNRESTRICTED

    @extend_schema(
        operation_id="show_identity",
        summary="Show your user, role and token",
        responses=IdentityAnswer,
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        identity = token_listing.get_identity(self.get_actor())
        return Response(serialize(IdentityAnswer, identity))


class Users(ApiView):
    """All users."""

    @extend_schema(
        operation_id="list_panel_users",
        summary="List the panel's users by name",
        parameters=[PanelUserListQuery],
        responses={200: page_serializer(PanelUserAnswer), **_FORBIDDEN},
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, PanelUserListQuery)
        users = named_users.list_users(self.get_actor())
        rows = [user for user in users if user.name > query["after"]]
        page = rows[: query["limit"]]
        last = page[-1].name if len(page) < len(rows) else None
        return page_response(request, serialize_many(PanelUserAnswer, page), after=last)

    @extend_schema(
        operation_id="add_panel_user",
        summary="Add a user",
        description="The user chooses a password at `password_link`.",
        request=PanelUserBody,
        responses={201: NewPanelUserAnswer},
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        body = PanelUserBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor = self.get_actor()
        user = named_users.add_user(actor, **body.validated_data)
        link = named_users.create_password_path(actor, user.name)
        created = asdict(user) | {"password_link": request.build_absolute_uri(link)}
        location = reverse("api:panel_user", args=[user.name])
        return Response(
            serialize(NewPanelUserAnswer, created),
            status.HTTP_201_CREATED,
            headers={"Location": location, **_NO_STORE},
        )


class User(ApiView):
    """One user."""

    @extend_schema(
        operation_id="show_panel_user",
        summary="Show a user",
        responses={200: PanelUserAnswer, **_FORBIDDEN},
    )
    def get(self, request: Request, user: str) -> Response:
        parse_query(request, NoQuery)
        found = named_users.show_user(self.get_actor(), user)
        return Response(serialize(PanelUserAnswer, found))

    @extend_schema(
        operation_id="change_panel_user",
        summary="Rename, disable or enable a user, or change their role",
        description=_LAST_ADMIN,
        request=PanelUserChangeBody,
        responses=PanelUserAnswer,
    )
    def patch(self, request: Request, user: str) -> Response:
        parse_query(request, NoQuery)
        body = PanelUserChangeBody(data=request.data)
        body.is_valid(raise_exception=True)
        change = named_users.UserChange(**body.validated_data)
        changed = named_users.update_user(self.get_actor(), user, change)
        return Response(serialize(PanelUserAnswer, changed))

    @extend_schema(
        operation_id="delete_panel_user",
        summary="Delete a user and their API tokens",
        description=_LAST_ADMIN,
        parameters=[PanelUserDeleteQuery],
        responses={204: OpenApiResponse(description="The user is deleted.")},
    )
    def delete(self, request: Request, user: str) -> Response:
        query = parse_query(request, PanelUserDeleteQuery)
        named_users.remove_user(self.get_actor(), user, confirm=query["confirm"])
        return Response(status=status.HTTP_204_NO_CONTENT)


class PasswordLink(ApiView):
    """A link at which a user sets a password."""

    @extend_schema(
        operation_id="create_password_link",
        summary="Create a one-time link at which a user sets a password",
        description="The current password works until the link is used.",
        request=None,
        responses=PasswordLinkAnswer,
    )
    def post(self, request: Request, user: str) -> Response:
        parse_query(request, NoQuery)
        link = named_users.create_password_path(self.get_actor(), user)
        url = request.build_absolute_uri(link)
        return Response({"password_link": url}, headers=_NO_STORE)


class ApiTokens(ApiView):
    """The requester's API tokens; for an admin, those of all users."""

    @extend_schema(
        operation_id="list_api_tokens",
        summary="List your API tokens, or as an admin those of all users",
        parameters=[ApiTokenListQuery],
        responses={200: page_serializer(ApiTokenAnswer), **_FORBIDDEN},
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, ApiTokenListQuery)
        tokens = token_listing.list_api_tokens(self.get_actor(), query["user"])
        rows = [token for token in tokens if token.key > query["after"]]
        page = rows[: query["limit"]]
        last = page[-1].key if len(page) < len(rows) else None
        return page_response(request, serialize_many(ApiTokenAnswer, page), after=last)

    @extend_schema(
        operation_id="create_api_token",
        summary="Create an API token",
        description="It has at most its owner's role, and expires no later than the "
        "token that creates it, and is revoked with that. A token that is read-only or "
        "limited to clusters cannot list, create or revoke tokens.",
        request=ApiTokenBody,
        responses={201: NewApiTokenAnswer},
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        body = ApiTokenBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor = self.get_actor()
        try:
            secret = actions.new_api_token(actor, **body.validated_data)
        except NotFoundError as error:  # a field, not the URL
            problem = Problem(field="user", code=error.code, text=error.text)
            raise SpecError([problem]) from error
        token = token_listing.find_api_token(actor, secret)
        location = reverse("api:api_token", args=[token.key])
        return Response(
            serialize(NewApiTokenAnswer, asdict(token) | {"token": secret}),
            status.HTTP_201_CREATED,
            headers={"Location": location, **_NO_STORE},
        )


class ApiToken(ApiView):
    """One API token."""

    @extend_schema(
        operation_id="show_api_token",
        summary="Show an API token",
        responses={200: ApiTokenAnswer, **_FORBIDDEN},
    )
    def get(self, request: Request, key: str) -> Response:
        parse_query(request, NoQuery)
        token = token_listing.find_api_token(self.get_actor(), key)
        return Response(serialize(ApiTokenAnswer, token))

    @extend_schema(
        operation_id="revoke_api_token",
        summary="Revoke an API token",
        description="The tokens and password links that were made with it end too, "
        "except `keep` and the token of this request. To rotate a token, create its "
        "successor with it, and send this request with the successor. Revoking the old "
        "`key` again ends the tokens that stayed.",
        parameters=[ApiTokenRevokeQuery],
        responses={204: OpenApiResponse(description="The token no longer works.")},
    )
    def delete(self, request: Request, key: str) -> Response:
        query = parse_query(request, ApiTokenRevokeQuery)
        actions.revoke_api_token(self.get_actor(), key, keep=query["keep"])
        return Response(status=status.HTTP_204_NO_CONTENT)
