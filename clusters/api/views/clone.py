"""The API view that clones a cluster."""

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions
from clusters.actions.backups.clone import preview_clone
from clusters.api.base import parse_query
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.snapshots import CloneBody
from clusters.api.responses.base import serialize
from clusters.api.responses.snapshots import RestorePreviewAnswer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.core.backups.restore_settings import RestoreSettings


class Clone(ClusterApiView):
    """Copy a cluster's current data into a new cluster."""

    performs = actions.clone_cluster

    @extend_schema(
        operation_id="clone_cluster",
        summary="Clone a cluster",
        description="Starts the `create` of a cluster with this one's settings. It "
        "takes its own snapshot, which has every write that was acknowledged before "
        "the request.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=CloneBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(RestorePreviewAnswer, "The plan of a dry run."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = CloneBody(data=request.data)
        body.is_valid(raise_exception=True)
        params = body.validated_data
        names = self.get_actor(idempotency_key(request)), name, params["name"]
        chosen = {each: params[each] for each in ("hosts", "accept")}
        chosen["settings"] = RestoreSettings.from_values(params)
        if is_dry_run:
            preview = preview_clone(*names, **chosen)
            return Response(serialize(RestorePreviewAnswer, preview))
        return accepted_response(actions.clone_cluster(*names, **chosen))
