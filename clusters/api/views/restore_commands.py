"""API view for the commands that restore an external cluster in place."""

import uuid

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, parse_query
from clusters.api.requests.restore_commands import RestoreCommandsQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.restore_commands import RestoreCommandsAnswer
from clusters.queries.backups.restore_commands import restore_commands


class RestoreCommands(ApiView):
    """The shell commands for each member."""

    token_scope = TokenScope.SNAPSHOT
    reads_can_conflict = True

    @extend_schema(
        operation_id="show_restore_commands",
        summary="Show the commands that restore an external cluster in place",
        parameters=[RestoreCommandsQuery],
        responses=RestoreCommandsAnswer,
    )
    def get(self, request: Request, snapshot_id: uuid.UUID) -> Response:
        query = parse_query(request, RestoreCommandsQuery)
        panel_url = f"{request.scheme}://{request.get_host()}"
        found = restore_commands(snapshot_id, panel_url=panel_url, **query)
        return Response(serialize(RestoreCommandsAnswer, found))
