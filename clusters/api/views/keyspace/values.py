"""API views for the value of a key, its history and the difference of two versions."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.keyspace import values, writes
from clusters.api.base import parse_query
from clusters.api.requests import keyspace as queries
from clusters.api.responses import keyspace as answers
from clusters.api.responses.undo_delete import KeyDeleteAnswer
from clusters.api.value_parser import ValueParser
from clusters.api.views.keyspace.base import (
    FORBIDDEN,
    NEEDS_OPERATOR,
    KeysApiView,
    next_url,
    respond,
)
from clusters.api.views.keyspace.undo import respond_deleted
from clusters.core.keyspace.formats import ValueFormat, format_value

_COMPARES = "Answers 409 `key_changed` unless the key still has `mod_revision`."


class Value(KeysApiView):
    """One key."""

    http_method_names = ("get", "head", "put", "delete")
    parser_classes = (ValueParser,)

    @extend_schema(
        operation_id="read_key",
        summary="Read the value of a key",
        description=NEEDS_OPERATOR,
        parameters=[queries.KeyValueQuery],
        responses={200: answers.KeyValueAnswer, **FORBIDDEN},
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyValueQuery)
        view = query.pop("view", "")
        found = values.read_value(self.get_actor(), name, **query)
        shown = format_value(found.value, view or ValueFormat.TEXT)
        return respond(
            answers.KeyValueAnswer,
            found,
            formats=shown.formats,
            formatted=shown if view else None,
            kubernetes=shown.kubernetes,
            is_encrypted=shown.is_encrypted,
        )

    @extend_schema(
        operation_id="put_key",
        summary="Create a key or change its value",
        description=f"{_COMPARES} The key keeps its lease.",
        parameters=[queries.KeyQuery],
        request=queries.KeyValueBody,
        responses=answers.KeyWriteAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyQuery)
        body = queries.KeyValueBody(data=request.data)
        body.is_valid(raise_exception=True)
        result = writes.put_key(self.get_actor(), name, **query, **body.validated_data)
        return respond(answers.KeyWriteAnswer, result)

    @extend_schema(
        operation_id="delete_key",
        summary="Delete a key",
        description=_COMPARES,
        parameters=[queries.DeleteKeyQuery],
        responses={200: KeyDeleteAnswer},
    )
    def delete(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.DeleteKeyQuery)
        result = writes.delete_key(self.get_actor(), name, **query)
        return respond_deleted(name, query["key"], result)


class History(KeysApiView):
    """The versions of a key."""

    @extend_schema(
        operation_id="read_key_history",
        summary="List the earlier versions of a key",
        description=NEEDS_OPERATOR,
        parameters=[queries.KeyRevisionQuery],
        responses={200: answers.KeyHistoryAnswer, **FORBIDDEN},
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyRevisionQuery)
        history = values.read_history(self.get_actor(), name, **query)
        following = next_url(request, "revision", history.next_revision)
        return respond(answers.KeyHistoryAnswer, history, next=following)


class Diff(KeysApiView):
    """The difference between two versions of a key."""

    @extend_schema(
        operation_id="diff_key",
        summary="Compare the values of a key at two revisions",
        description=NEEDS_OPERATOR,
        parameters=[queries.KeyDiffQuery],
        responses={200: answers.KeyDiffAnswer, **FORBIDDEN},
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyDiffQuery)
        view = query.pop("view", "")
        diff = values.diff_revisions(self.get_actor(), name, value_format=view, **query)
        return respond(answers.KeyDiffAnswer, diff)
