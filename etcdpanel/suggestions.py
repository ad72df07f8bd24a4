"""Report an unknown command, with the names that the user may have meant."""

from collections.abc import Iterable
from difflib import get_close_matches

from clusters.core.old_names import OLD_COMMANDS
from etcdpanel.help_page import SERVER_COMMANDS, STANDALONE_COMMANDS
from etcdpanel.installation import LAUNCHER_COMMANDS, LOGIN_COMMANDS
from etcdpanel.up.console import print_error

MAX_SUGGESTIONS = 5


def report_unknown_command(program: str, command: str, known: Iterable[str]) -> None:
    current = (name.replace("_", "-") for name in known if name not in OLD_COMMANDS)
    own = (*LAUNCHER_COMMANDS, *SERVER_COMMANDS, *LOGIN_COMMANDS, *STANDALONE_COMMANDS)
    names = sorted([*own, *current])
    print_error(f"Unknown command: {command}")
    if found := suggest_commands(command.replace("_", "-"), names):
        print_error(f"Did you mean {' or '.join(found)}?")
    print_error(f"All commands: {program} help")


def suggest_commands(command: str, names: list[str]) -> list[str]:
    """Return the commands that contain the word, or else the closest name.

    Those that begin with it come first: `snapshot` suggests `snapshot-cluster`.
    """
    containing = [name for name in names if command in name.split("-")]
    containing.sort(key=lambda name: not name.startswith(command))
    return containing[:MAX_SUGGESTIONS] or get_close_matches(command, names, n=1)
