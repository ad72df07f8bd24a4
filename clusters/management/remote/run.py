"""One run of a command in the web process, for a remote or a local client."""

import logging
import time
import uuid
from collections.abc import Sequence
from dataclasses import replace

from django.core.management.base import OutputWrapper
from django.core.management.color import color_style, no_style
from django.db import InterfaceError, OperationalError, connections
from django.utils import translation
from django.utils.translation import gettext as _

from clusters.actions.submission import Actor, authorize
from clusters.connection_limit import NoFreeConnectionError, release_connection, serving
from clusters.core.errors import PanelError
from clusters.core.interrupts import interruptible
from clusters.management.base import ExitCode, PanelCommand, shell_language
from clusters.management.remote.channel import Channel
from clusters.management.remote.terminal import (
    InvalidReplyError,
    RemoteOutput,
    RemoteTerminal,
    TerminalSettings,
)
from clusters.management.terminal.current import use_terminal
from clusters.models import ApiToken, Cluster
from clusters.queries.texts import translate

log = logging.getLogger(__name__)

ACCESS_CHECK_SECONDS = 1.0


class CommandRun:
    """Runs a command as `actor`, and sends its output to `channel`."""

    def __init__(
        self,
        run_id: uuid.UUID,
        command: PanelCommand,
        actor: Actor,
        argv: Sequence[str],
        settings: TerminalSettings,
    ) -> None:
        self.id = run_id
        self.actor = actor
        self.token_id = str(getattr(actor.token, "pk", ""))
        self.channel = Channel(release_connection, may_time_out=settings.has_token)
        self._command = command
        self._argv = list(argv)
        self._settings = settings
        self._checked_at = time.monotonic()

    def execute(self) -> None:
        """Run the command in this thread. The last event is `exit`."""
        terminal = RemoteTerminal(self.channel, self._settings, self._check_access)
        self.channel.send("start", id=str(self.id))
        try:
            with (
                # A local command has no user, and so no limit on its connections.
                serving(getattr(self.actor.user, "pk", None), is_change=True),
                interruptible(self.channel.raise_if_interrupted),
                use_terminal(terminal),
                translation.override(shell_language()),
            ):
                self.channel.send("exit", code=int(self._run_command()))
        finally:
            self.channel.close()
            connections.close_all()

    def _run_command(self) -> int:
        try:
            self._connect_command()
            self._command.run_from_argv(self._argv)
        except SystemExit as ended:
            return int(ended.code or 0)
        except KeyboardInterrupt:
            return ExitCode.INTERRUPTED
        except InvalidReplyError:
            self._print_error(_("The client sent an invalid reply."))
        except NoFreeConnectionError as error:
            self._print_error(translate(error.refusal.text))
            self._print_error(translate(error.refusal.advice))
        except (OperationalError, InterfaceError) as error:
            log.warning("Request %s failed: %s", self.id.hex, error)
            self._print_error(_("The panel's database does not respond."))
            self._print_error(_("Try again in a moment."))
        except Exception:
            log.exception("Request %s failed", self.id.hex)
            self._print_error(_("Internal error in the panel."))
            self._print_error(_("Search the panel's log for %s.") % self.id.hex)
        else:
            return ExitCode.DONE
        return ExitCode.FAILED

    def _connect_command(self) -> None:
        command, settings = self._command, self._settings
        command.actor = self.actor
        command.stdout = OutputWrapper(
            RemoteOutput(self.channel, "stdout", is_tty=settings.stdout_tty)  # type: ignore[arg-type]
        )
        command.stderr = OutputWrapper(
            RemoteOutput(self.channel, "stderr", is_tty=settings.stderr_tty)  # type: ignore[arg-type]
        )
        command.style = (
            color_style(force_color=True) if settings.stdout_tty else no_style()
        )
        command.stderr.style_func = command.style.ERROR

    def _print_error(self, line: str) -> None:
        self.channel.send("stderr", text=f"{line}\n")

    def _check_access(self) -> None:
        """End the run if the token was revoked, or its user lost the needed role."""
        is_due = time.monotonic() - self._checked_at >= ACCESS_CHECK_SECONDS
        if not (is_due and self._settings.has_token):
            return
        self._checked_at = time.monotonic()
        if not self._reauthorize():
            self._print_error(
                _(
                    "The API token no longer allows this command. An operation that it "
                    "has started continues."
                )
            )
            self.channel.send("exit", code=int(ExitCode.FAILED))
            self.channel.close()

    def _reauthorize(self) -> bool:
        """Reload the command's actor, and return whether it still has access."""
        token = ApiToken.find_valid(self.token_id)
        if token is None:
            return False
        command = self._command
        command.actor = replace(self.actor, user=token.user, token=token)
        # The cluster may have been deleted, and its name given to another one.
        name = command.granted_cluster
        cluster = Cluster.objects.filter(name=name).first() if name else None
        try:
            authorize(command.actor, command.granted_access, cluster=cluster)
        except PanelError:
            return False
        return True
