"""API views for managed and external discovery stores."""

from typing import Any

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.discovery import (
    StoreBody,
    StoreChangeBody,
    StoreDeleteQuery,
)
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.discovery import StoreAnswer, StoreRowAnswer
from clusters.api.schema import page_serializer
from clusters.api.throttles import CheckThrottle
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    accepted_response,
    idempotency_key,
)
from clusters.core.errors import NotFoundError
from clusters.core.names import is_dns_label
from clusters.core.text import say
from clusters.queries.discovery.stores import visible_store


class Stores(ApiView):
    """All discovery stores."""

    @extend_schema(
        operation_id="list_stores",
        summary="List discovery stores",
        responses=page_serializer(StoreRowAnswer),
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        stores = serialize_many(StoreRowAnswer, queries.store_list())
        return page_response(request, stores, after=None)

    @extend_schema(
        operation_id="create_store",
        summary="Create a discovery store, or add an existing one",
        parameters=[IDEMPOTENCY_KEY],
        request=StoreBody,
        responses={
            202: ACCEPTED,
            201: OpenApiResponse(StoreAnswer, "Added; a worker checks it."),
        },
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        key = idempotency_key(request)
        body = StoreBody(data=request.data)
        body.is_valid(raise_exception=True)
        store_request = body.as_request()
        if not store_request.is_external:
            operation = actions.create_managed_store(self.get_actor(key), store_request)
            return accepted_response(operation)
        store = actions.add_external_store(self.get_actor(), store_request)
        return Response(
            serialize(StoreAnswer, queries.store_page(store.name)),
            status.HTTP_201_CREATED,
            headers={"Location": reverse("api:store", args=[store.name])},
        )


class StoreApiView(ApiView):
    """Base view for URLs that contain a store name."""

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)
        if not is_dns_label(kwargs["name"]):  # reject without a query
            text = say("There is no such discovery store.")
            raise NotFoundError(text, code="no_such_store")

    def serialize_store(self, name: str) -> dict[str, Any]:
        """Serialize the store, omitting what the user may not see."""
        actor = self.get_actor()
        found = visible_store(queries.store_page(name), actor.user, actor.token)
        return serialize(StoreAnswer, found)


class Store(StoreApiView):
    """One discovery store."""

    @extend_schema(
        operation_id="show_store",
        summary="Show a discovery store and its newest tokens",
        responses=StoreAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(self.serialize_store(name))

    @extend_schema(
        operation_id="change_store",
        summary="Open a discovery store to everyone, or close it",
        request=StoreChangeBody,
        responses=StoreAnswer,
    )
    def patch(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = StoreChangeBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.change_store(self.get_actor(), name, **body.validated_data)
        return Response(self.serialize_store(name))

    @extend_schema(
        operation_id="delete_store",
        summary="Delete or remove a discovery store",
        description=(
            "A store that the panel runs is deleted with its data. An external store "
            "is only removed from the panel. Refused while members of a cluster are "
            "registering there."
        ),
        parameters=[StoreDeleteQuery],
        responses={
            202: ACCEPTED,
            204: OpenApiResponse(
                description="Removed from the panel; the store itself keeps running."
            ),
        },
    )
    def delete(self, request: Request, name: str) -> Response:
        query = parse_query(request, StoreDeleteQuery)
        operation = actions.delete_store(
            self.get_actor(),
            name,
            confirm=query["confirm"],
            accept=query["accept"].split(","),
        )
        if operation is None:
            return Response(status=status.HTTP_204_NO_CONTENT)
        return accepted_response(operation)


class CheckStore(StoreApiView):
    """Check a store again."""

    def get_throttles(self) -> list[Any]:
        return [CheckThrottle()]

    @extend_schema(
        operation_id="check_store",
        summary="Check a discovery store again",
        request=None,
        responses={
            202: OpenApiResponse(
                StoreAnswer,
                "The state before the new check. `seen_at` changes when "
                "the check is done.",
            )
        },
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        actions.check_store(self.get_actor(), name)
        found = self.serialize_store(name)
        return Response(found, status.HTTP_202_ACCEPTED)
