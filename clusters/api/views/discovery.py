"""API views for discovery tokens and bootstrap modes."""

import uuid

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.host_header import get_request_host
from clusters.api.requests.base import NoQuery
from clusters.api.requests.discovery import TokenBody, TokenListQuery
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.discovery import GridCellAnswer, TokenAnswer
from clusters.api.schema import page_serializer
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.queries.discovery.tokens import visible_tokens


class Tokens(ApiView):
    """All discovery tokens, newest first."""

    @extend_schema(
        operation_id="list_discovery_tokens",
        summary="List discovery tokens and registered members, newest first",
        parameters=[TokenListQuery],
        responses=page_serializer(TokenAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, TokenListQuery)
        try:
            rows, before = queries.token_list(
                store=query["store"],
                before=str(query.get("before", "")),
                limit=query["limit"],
            )
        except NotFoundError as error:
            gone = Problem(field="before", code=error.code, text=error.text)
            raise SpecError([gone]) from error
        actor = self.get_actor()
        rows = visible_tokens(rows, actor.user, actor.token)
        return page_response(request, serialize_many(TokenAnswer, rows), before=before)

    @extend_schema(
        operation_id="create_discovery_token",
        summary="Create a token for a cluster outside the panel",
        description="A worker writes the token into the store. The request waits up "
        "to 2 seconds for it.",
        request=TokenBody,
        responses={201: OpenApiResponse(TokenAnswer, "The new token.")},
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        body = TokenBody(data=request.data)
        body.is_valid(raise_exception=True)
        try:
            token = actions.new_token(
                self.get_actor(),
                **body.validated_data,
                reached_as=get_request_host(request),
            )
        except NotFoundError as error:
            missing = Problem(field="store", code=error.code, text=error.text)
            raise SpecError([missing]) from error
        return Response(
            serialize(TokenAnswer, queries.token_row(token.pk)),
            status.HTTP_201_CREATED,
            headers={"Location": reverse("api:token", args=[token.pk])},
        )


class Token(ApiView):
    """One discovery token."""

    @extend_schema(
        operation_id="show_discovery_token",
        summary="Show a discovery token and its registered members",
        responses=TokenAnswer,
    )
    def get(self, request: Request, token_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        actor, row = self.get_actor(), queries.token_row(token_id)
        (found,) = visible_tokens([row], actor.user, actor.token)
        return Response(serialize(TokenAnswer, found))


class Revoke(ApiView):
    """Revoke an unused token."""

    @extend_schema(
        operation_id="revoke_discovery_token",
        summary="Revoke an unused token",
        request=None,
        responses=TokenAnswer,
    )
    def post(self, request: Request, token_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        actions.discard_token(self.get_actor(), token_id)
        return Response(serialize(TokenAnswer, queries.token_row(token_id)))


class Modes(ApiView):
    """The bootstrap modes that each etcd minor version supports."""

    @extend_schema(
        operation_id="list_modes",
        summary="List bootstrap modes and the etcd versions that support them",
        responses=page_serializer(GridCellAnswer),
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        cells = serialize_many(GridCellAnswer, queries.mode_grid())
        return page_response(request, cells, after=None)
