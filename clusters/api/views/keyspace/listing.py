"""API views for the keys with a prefix, their space, and leases."""

from typing import Any

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.keyspace import listing
from clusters.actions.keyspace.search import search_keys
from clusters.actions.keyspace.writes import delete_prefix
from clusters.api.base import parse_query
from clusters.api.requests import keyspace as queries
from clusters.api.requests.base import NoQuery
from clusters.api.responses import keyspace as answers
from clusters.api.responses.undo_delete import KeyDeleteAnswer
from clusters.api.views.keyspace.base import KeysApiView, next_url, respond
from clusters.api.views.keyspace.undo import respond_deleted
from clusters.core.keyspace.lease_query import LeaseQuery
from clusters.core.keyspace.parameters import KeySearch


class Keys(KeysApiView):
    """The keys with a prefix."""

    @extend_schema(
        operation_id="list_keys",
        summary="List the keys and folders under a prefix",
        description="All pages show the revision of the first, unless it is compacted.",
        parameters=[queries.KeysQuery],
        responses=answers.KeyPageAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeysQuery)
        page = listing.list_keys(self.get_actor(), name, **query)
        following = next_url(request, "cursor", page.cursor)
        return respond(answers.KeyPageAnswer, page, next=following)

    @extend_schema(
        operation_id="delete_prefix",
        summary="Delete all keys with a prefix",
        description="Count them first. If they have changed since, nothing is deleted, "
        "unless you accept `prefix_changed`.",
        parameters=[queries.DeletePrefixQuery],
        responses={200: KeyDeleteAnswer},
    )
    def delete(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.DeletePrefixQuery)
        accept = query.pop("accept").split(",")
        result = delete_prefix(self.get_actor(), name, accept=accept, **query)
        return respond_deleted(name, query["prefix"], result)


class Search(KeysApiView):
    """A search. It only reads, but a body keeps the text out of proxy logs."""

    def get_throttles(self) -> list[Any]:
        return []

    @extend_schema(
        operation_id="search_keys",
        summary="Find keys by a part of their name or value",
        description="All requests of a search read the revision of the first. A search "
        "of values is recorded in the audit log, without its text.",
        request=queries.KeySearchBody,
        responses=answers.KeySearchAnswer,
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = queries.KeySearchBody(data=request.data)
        body.is_valid(raise_exception=True)
        page = search_keys(self.get_actor(), name, KeySearch(**body.validated_data))
        return respond(answers.KeySearchAnswer, page)


class KeyCount(KeysApiView):
    """The number of keys with a prefix."""

    @extend_schema(
        operation_id="count_keys",
        summary="Count the keys with a prefix",
        parameters=[queries.KeyPrefixQuery],
        responses=answers.PrefixCountAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyPrefixQuery)
        counted = listing.count_prefix(self.get_actor(), name, **query)
        return respond(answers.PrefixCountAnswer, counted)


class KeyLeases(KeysApiView):
    """The leases of a cluster."""

    @extend_schema(
        operation_id="list_leases",
        summary="List the leases of a cluster, with their keys",
        parameters=[queries.KeyLeasesQuery],
        responses=answers.KeyLeasePageAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        given = dict(parse_query(request, queries.KeyLeasesQuery))
        cursor, query = given.pop("cursor"), LeaseQuery(**given)
        page = listing.list_leases(self.get_actor(), name, cursor=cursor, query=query)
        following = next_url(request, "cursor", page.cursor)
        return respond(answers.KeyLeasePageAnswer, page, next=following)


class KeySpace(KeysApiView):
    """The space of the keys with a prefix."""

    @extend_schema(
        operation_id="measure_keys",
        summary="Show which folders and keys under a prefix take the most space",
        description="The size of a large folder is estimated from its first keys.",
        parameters=[queries.KeyTreeQuery],
        responses=answers.KeySpaceAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyTreeQuery)
        usage = listing.measure_space(self.get_actor(), name, **query)
        return respond(answers.KeySpaceAnswer, usage)
