"""API views that list the deletes under a prefix, and undo them."""

from dataclasses import asdict

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.backups.deleted_keys import find_deletes
from clusters.actions.backups.undo_delete import preview_delete_undo, undo_delete
from clusters.api.base import parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.keyspace import KeyPrefixQuery
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.undo_delete import UndoDeleteBody
from clusters.api.responses import undo_delete as answers
from clusters.api.responses.base import serialize
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.api.views.keyspace.base import KeysApiView, respond
from clusters.core.keyspace.results import WriteResult
from clusters.core.keyspace.undo import build_undo_command
from clusters.queries.texts import translate


def respond_deleted(name: str, prefix: str, result: WriteResult) -> Response:
    """Answer a delete with the request and the command that undo it."""
    deletes = str(result.revision)
    undo = {
        "url": reverse("api:undo_delete", args=[name]),
        "body": {"deletes": deletes, "prefix": prefix},
        "command": build_undo_command(name, prefix, deletes),
    }
    return respond(answers.KeyDeleteAnswer, result, undo=undo if result.count else None)


class Deletes(KeysApiView):
    """The last deletes under a prefix."""

    @extend_schema(
        operation_id="list_deletes",
        summary="List the last deletes under a prefix",
        description="From etcd's history and the change log, newest first.",
        parameters=[KeyPrefixQuery],
        responses=answers.FoundDeletesAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, KeyPrefixQuery)
        found = find_deletes(self.get_actor(), name, **query)
        return respond(answers.FoundDeletesAnswer, found)


class UndoDelete(ClusterApiView):
    """Restore the keys that chosen deletes removed."""

    @extend_schema(
        operation_id="undo_delete",
        summary="Undo deletes of keys",
        description="Writes the keys that these deletes removed and that are still "
        "missing, with their last values. The operation's explanation says what else "
        "is missing under the prefix.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=UndoDeleteBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(
                answers.DeleteUndoPreviewAnswer, "The result of a dry run."
            ),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = UndoDeleteBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor, params = self.get_actor(idempotency_key(request)), body.validated_data
        subjects = actor, name, body.to_request()
        if not is_dry_run:
            options = {x: params[x] for x in ("revision", "cluster_id", "accept")}
            return accepted_response(undo_delete(*subjects, **options))
        found = preview_delete_undo(
            *subjects, params["revision"], accept=params["accept"]
        )
        answer = asdict(found.keys) | {
            "errors": group_by_field(found.keys.problems),
            "deletes": str(found.chosen),
            "others": found.others,
            "note": translate(found.note),
        }
        return Response(serialize(answers.DeleteUndoPreviewAnswer, answer))
