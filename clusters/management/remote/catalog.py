"""Find the commands that a remote client may run."""

from django.core.management import get_commands, load_command_class

from clusters.core.command_lookup import get_module
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.management.base import PanelCommand, local_only_error


def load_remote_command(name: str) -> PanelCommand:
    """Return a new instance of a command that declares its access."""
    module = get_module(name)
    app = get_commands().get(module)
    if app is None:
        raise ConflictError(
            say("This panel has no command {name}.", name=name),
            code="no_such_command",
        )
    if app != "clusters":
        raise local_only_error()
    command = load_command_class(app, module)
    if not isinstance(command, PanelCommand) or command.access is None:
        raise local_only_error()
    return command
