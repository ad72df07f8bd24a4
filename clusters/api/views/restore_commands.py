"""API views for the commands that restore or repair an external cluster."""

import uuid

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, parse_query
from clusters.api.requests.restore_commands import (
    RepairCommandsQuery,
    RestoreCommandsQuery,
)
from clusters.api.responses.base import serialize
from clusters.api.responses.restore_commands import (
    RepairCommandsAnswer,
    RestoreCommandsAnswer,
)
from clusters.api.views.changes import ClusterApiView
from clusters.queries.backups.restore_commands import restore_commands
from clusters.queries.external.repair_commands import repair_commands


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


class RepairCommands(ClusterApiView):
    """The steps for the incident that the last health check found."""

    reads_can_conflict = True

    @extend_schema(
        operation_id="show_repair_commands",
        summary="Show the commands that repair an external cluster",
        parameters=[RepairCommandsQuery],
        responses=RepairCommandsAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        found = repair_commands(name, **parse_query(request, RepairCommandsQuery))
        return Response(serialize(RepairCommandsAnswer, found))
