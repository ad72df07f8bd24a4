"""The API view that restores the newest data, a time or a revision of a cluster."""

from collections.abc import Sequence
from dataclasses import asdict

from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.backups.past_keys import advising_earlier_data, preview_past_keys
from clusters.actions.backups.point_in_time import preview_point_in_time
from clusters.actions.backups.point_in_time_restore import (
    restore_point_as_new,
    restore_point_in_place,
    restore_point_keys,
)
from clusters.actions.backups.restore_dry_run import (
    count_selected_keys,
    preview_point_in_place,
)
from clusters.actions.submission import Actor
from clusters.api.base import parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.members import DryRunQuery
from clusters.api.requests.point_in_time import PastRestoreBody
from clusters.api.responses.base import serialize
from clusters.api.responses.snapshot_keys import KeyRestorePreviewAnswer
from clusters.api.responses.snapshots import RewindPreviewAnswer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.queries.backups.dry_runs import restore_notes
from clusters.queries.backups.point_in_time_checks import (
    Moment,
    check_as_new,
    check_keys,
)


class PointInTimeRestore(ClusterApiView):
    """Restore a moment of a cluster: in place, as a new cluster, or some keys."""

    @extend_schema(
        operation_id="restore_cluster",
        summary="Restore the newest data, a time or a revision",
        description="In place (`in_place` and `confirm`), as a new cluster (`name`), "
        "or only some keys (`prefix` or `keys`). For a new cluster, the old one need "
        "not exist anymore, and the default is its newest data.",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=PastRestoreBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(RewindPreviewAnswer, "The data that would be used."),
        },
    )
    def post(self, request: Request, name: str) -> Response:
        is_dry_run = parse_query(request, DryRunQuery)["dry_run"]
        body = PastRestoreBody(data=request.data)
        body.is_valid(raise_exception=True)
        actor, params = self.get_actor(idempotency_key(request)), body.validated_data
        moment, selection = body.to_moment(), body.find_selection()
        new = {"hosts": params["hosts"], "settings": body.new_cluster_settings()}
        accept = params["accept"]
        if is_dry_run and selection:
            return _preview_keys(actor, name, moment, selection, accept)
        if is_dry_run:
            preview = preview_point_in_time(actor, name, **asdict(moment))
            notes: dict[str, object] = {}
            if not params["in_place"]:
                found = check_as_new(
                    name, preview, params["name"], accept=accept, **new
                )
                notes["reachability"] = found.reachability
            else:
                preview, problems = preview_point_in_place(
                    actor, name, moment, preview, accept
                )
                notes["errors"] = group_by_field(problems)
                notes["client_notes"] = restore_notes(
                    name, raises=params["raise_revision"]
                )
            return Response({**serialize(RewindPreviewAnswer, preview), **notes})
        if selection:
            operation = restore_point_keys(
                actor, name, moment, selection, accept=accept
            )
        elif params["in_place"]:
            chosen = {each: params[each] for each in ("confirm", "raise_revision")}
            operation = restore_point_in_place(
                actor, name, moment, accept=accept, **chosen
            )
        else:
            operation = restore_point_as_new(
                actor, name, moment, params["name"], accept=accept, **new
            )
        return accepted_response(operation)


def _preview_keys(
    actor: Actor,
    name: str,
    moment: Moment,
    selection: KeySelection,
    accept: Sequence[str],
) -> Response:
    """A viewer gets only numbers, since a comparison reads values."""
    with advising_earlier_data(name, selection):
        preview = preview_point_in_time(actor, name, **asdict(moment))
    check_keys(name, moment, preview, selection, accept)
    subjects = actor, name, preview, selection
    compared = None if actor.is_viewer else preview_past_keys(*subjects, accept)
    answer = serialize(RewindPreviewAnswer, count_selected_keys(*subjects, compared))
    answer["compared"] = compared and serialize(
        KeyRestorePreviewAnswer, asdict(compared) | {"errors": {}}
    )
    return Response(answer)
