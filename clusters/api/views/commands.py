"""API views that run a command for the remote command line. They need a token."""

import uuid
from dataclasses import replace
from typing import Any

from django.http import StreamingHttpResponse
from django.urls import URLPattern, path
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import exceptions, status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.audit import record_refusal
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.api import command_stream
from clusters.api.authentication import BearerAuthentication
from clusters.api.base import ApiView
from clusters.api.command_relay import RunInput
from clusters.api.requests.commands import CommandInputBody, RunCommandBody
from clusters.api.responses.commands import CommandLineAnswer
from clusters.api.streaming import STREAM_HEADERS
from clusters.api.throttles import ChangeThrottle, CheckThrottle
from clusters.connection_limit import release_connection
from clusters.core.command_lookup import get_old_name, resolve_words
from clusters.core.command_names import VERBS
from clusters.core.errors import ConflictError, NotFoundError, PanelError
from clusters.core.text import say
from clusters.management.remote.catalog import load_remote_command
from clusters.management.remote.run import CommandRun
from clusters.management.remote.terminal import TerminalSettings
from clusters.management.terminal.interface import PROTOCOL
from clusters.models.audit import Outcome
from clusters.models.operation import Via

JSON_LINES = "application/x-ndjson"
_READS = (AccessLevel.VIEW, AccessLevel.READ_LOGS, AccessLevel.READ_VALUES)


class _TokenView(ApiView):
    """Each command checks the token's role and clusters itself."""

    authentication_classes = (BearerAuthentication,)  # type: ignore[assignment]
    token_scope = TokenScope.FILTERED

    def get_throttles(self) -> list[Any]:
        """Return none: the method does not show whether a command changes anything."""
        return []


class Commands(_TokenView):
    """The commands of `etcdpanel`."""

    @extend_schema(
        operation_id="read_command_line",
        summary="Check a token for the command line",
        responses=CommandLineAnswer,
    )
    def get(self, _request: Request) -> Response:
        return Response({"protocol": PROTOCOL, "user": self.get_actor().name})

    @extend_schema(
        operation_id="run_command",
        summary="Run a command of the command line",
        description=(
            "For `etcdpanel --url`; other programs should use the other routes. The "
            "command needs the same role as its route. The response has one JSON "
            "object per line, whose `event` is `start` (with the run's `id`), "
            "`stdout` or `stderr` (with `text`), `ping`, `request` (for input or a "
            "file), `chunk`, `end_of_file`, and last `exit` (with `code`)."
        ),
        request=RunCommandBody,
        responses={
            (200, JSON_LINES): OpenApiResponse(OpenApiTypes.STR, "The events."),
        },
    )
    def post(self, request: Request) -> StreamingHttpResponse:
        _require_protocol(request.data)
        body = RunCommandBody(data=request.data)
        body.is_valid(raise_exception=True)
        given = body.validated_data
        name, *arguments = resolve_words([given["command"], *given["arguments"]])
        actor = replace(self.get_actor(), via=Via.COMMAND)
        try:
            command = load_remote_command(name)
        except PanelError as error:
            is_unknown = error.code == "no_such_command"
            outcome = Outcome.REJECTED if is_unknown else Outcome.DENIED
            target = get_old_name(name) if name in VERBS else name
            record_refusal(
                actor, "command.run", error.code, target=target, outcome=outcome
            )
            raise
        if command.access not in _READS:
            throttle = CheckThrottle() if "--dry-run" in arguments else ChangeThrottle()
            if not throttle.allow_request(request, self):
                raise exceptions.Throttled(wait=throttle.wait())
        # Every release up to 0.5.0 has this version.
        is_early = request.headers.get("User-Agent") == "etcdpanel/0.1.0.dev0"
        terminal = given.get("terminal", {})
        settings = TerminalSettings(**terminal, writes_private_files=not is_early)
        argv = [given["program"], name, *arguments]
        run_id = command_stream.RELAY.new_run_id()
        run = CommandRun(run_id, command, actor, argv, settings)
        return StreamingHttpResponse(
            command_stream.stream_run(run),
            content_type=JSON_LINES,
            headers=STREAM_HEADERS,
        )


class CommandInput(_TokenView):
    """The input of a running command."""

    @extend_schema(
        operation_id="send_command_input",
        summary="Answer or interrupt a running command",
        description="Needs the token that started the command.",
        request=CommandInputBody,
        responses={204: None},
    )
    def post(self, request: Request, run_id: uuid.UUID) -> Response:
        body = CommandInputBody(data=request.data)
        body.is_valid(raise_exception=True)
        token_id = str(getattr(request.auth, "pk", ""))
        given = RunInput(run_id=run_id.hex, token_id=token_id, **body.validated_data)
        release_connection()  # another web process may take seconds to answer
        with command_stream.INPUTS.acquire(request.user.pk):
            is_running = command_stream.RELAY.send(given)
        if not is_running:
            raise NotFoundError(say("This command is not running."), code="no_such_run")
        return Response(status=status.HTTP_204_NO_CONTENT)


def _require_protocol(body: object) -> None:
    """Check the version first, because a newer client may send unknown fields."""
    protocol = body.get("protocol") if isinstance(body, dict) else None
    if isinstance(protocol, int) and protocol > PROTOCOL:
        raise ConflictError(
            say("This client is too new for the panel."),
            code="client_too_new",
            advice=say("Upgrade the panel, or install its version of etcdpanel."),
        )


def routes() -> list[URLPattern]:
    return [
        path("commands/", Commands.as_view(), name="commands"),
        path(
            "commands/<uuid:run_id>/input/",
            CommandInput.as_view(),
            name="command_input",
        ),
    ]
