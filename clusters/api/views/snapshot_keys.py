"""API views that compare a snapshot with a cluster and restore single keys."""

import uuid
from dataclasses import asdict

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.backups.key_comparison import compare_snapshot, diff_snapshot_key
from clusters.actions.backups.key_restore import preview_key_restore, restore_keys
from clusters.api.base import parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.snapshot_keys import (
    RestoreKeysBody,
    SnapshotComparisonQuery,
    SnapshotDiffQuery,
)
from clusters.api.responses.base import serialize
from clusters.api.responses.snapshot_keys import (
    KeyRestorePreviewAnswer,
    SnapshotComparisonAnswer,
    SnapshotDiffAnswer,
)
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.api.views.keyspace.base import KeysApiView
from clusters.core.backups.key_comparison import ComparisonQuery


class Comparison(KeysApiView):
    """The keys that differ between a snapshot and a running cluster."""

    @extend_schema(
        operation_id="compare_snapshot",
        summary="Compare a snapshot with the cluster's keys",
        description="A snapshot that is only at a destination is downloaded first; "
        "if that takes over 30 s, the answer is 409 `snapshot_downloading`.",
        parameters=[SnapshotComparisonQuery],
        responses=SnapshotComparisonAnswer,
    )
    def get(self, request: Request, name: str, snapshot_id: uuid.UUID) -> Response:
        params = parse_query(request, SnapshotComparisonQuery)
        query = ComparisonQuery(states=tuple(params.pop("state").split(",")), **params)
        found = compare_snapshot(self.get_actor(), name, snapshot_id, query)
        answer = serialize(SnapshotComparisonAnswer, found)
        if found.next is not None:
            following = request.query_params.copy()
            following["after"], following["revision"] = found.next, str(found.revision)
            answer["next"] = f"{request.path}?{following.urlencode()}"
        return Response(answer)


class Diff(KeysApiView):
    """The values of one key in a snapshot and in a running cluster."""

    @extend_schema(
        operation_id="diff_snapshot_key",
        summary="Show how a key's value differs in a snapshot",
        parameters=[SnapshotDiffQuery],
        responses=SnapshotDiffAnswer,
    )
    def get(self, request: Request, name: str, snapshot_id: uuid.UUID) -> Response:
        params = parse_query(request, SnapshotDiffQuery)
        found = diff_snapshot_key(self.get_actor(), name, snapshot_id, **params)
        return Response(serialize(SnapshotDiffAnswer, found))


class RestoreKeys(ClusterApiView):
    """Restore single keys from a snapshot."""

    @extend_schema(
        operation_id="restore_keys",
        summary="Restore keys from a snapshot while the cluster serves",
        description="Deletes no key, and skips those written after `revision`. The "
        "operation's explanation reports the skipped keys.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=RestoreKeysBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(KeyRestorePreviewAnswer, "The result of a dry run."),
        },
    )
    def post(self, request: Request, name: str, snapshot_id: uuid.UUID) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = RestoreKeysBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor, params = self.get_actor(idempotency_key(request)), body.validated_data
        selection = body.to_selection()
        if is_dry_run:
            found = preview_key_restore(
                actor,
                name,
                snapshot_id,
                selection,
                params["revision"],
                accept=params["accept"],
            )
            answer = asdict(found) | {"errors": group_by_field(found.problems)}
            return Response(serialize(KeyRestorePreviewAnswer, answer))
        options = {each: params[each] for each in ("revision", "cluster_id", "accept")}
        return accepted_response(
            restore_keys(actor, name, snapshot_id, selection, **options)
        )
