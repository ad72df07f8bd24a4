"""Report an unknown command, with the names that the user may have meant."""

from collections.abc import Iterable
from difflib import get_close_matches

from clusters.core.old_names import OLD_COMMANDS
from etcdpanel.help_page import EVERYDAY_COMMANDS, SERVER_COMMANDS, STANDALONE_COMMANDS
from etcdpanel.installation import LAUNCHER_COMMANDS, LOGIN_COMMANDS
from etcdpanel.up.console import print_error

MAX_SUGGESTIONS = 5
# The names that other tools use, with the commands that do the same here.
_SYNONYMS = {
    ("list", "ls", "ps", "clusters"): ["list-clusters"],
    ("status", "health", "info", "describe"): ["list-clusters", "show-cluster"],
    ("members", "list-members", "show-member", "endpoints"): ["show-cluster"],
    ("get", "put", "del", "watch", "keys", "list-keys"): ["etcdctl"],
    ("backup", "backup-cluster"): ["snapshot-cluster", "backup-panel"],
    ("backups", "list-backups"): ["list-snapshots"],
    ("new", "init"): ["create-cluster"],
    ("rm", "destroy", "remove-cluster"): ["delete-cluster", "disconnect-cluster"],
    ("scale", "scale-cluster"): ["resize-cluster"],
    ("defrag",): ["defragment-cluster"],
    ("up", "serve"): ["run"],
    ("down", "quit"): ["stop"],
}


def report_unknown_command(program: str, command: str, known: Iterable[str]) -> None:
    current = (name.replace("_", "-") for name in known if name not in OLD_COMMANDS)
    own = (*LAUNCHER_COMMANDS, *SERVER_COMMANDS, *LOGIN_COMMANDS, *STANDALONE_COMMANDS)
    names = sorted([*own, *current])
    print_error(f"Unknown command: {command}")
    if found := suggest_commands(command.replace("_", "-").lower(), names):
        print_error(f"Did you mean {' or '.join(found)}?")
    print_error(f"All commands: {program} help all")


def suggest_commands(command: str, names: list[str]) -> list[str]:
    """Return the synonyms, the commands that contain the word, or the closest name.

    Those that begin with it come first: `snapshot` suggests `snapshot-cluster`.
    """
    for words, meant in _SYNONYMS.items():
        if command in words:
            return meant
    containing = [name for name in names if command in name.split("-")]
    containing.sort(
        key=lambda n: (not n.startswith(command), n not in EVERYDAY_COMMANDS)
    )
    return containing[:MAX_SUGGESTIONS] or get_close_matches(command, names, n=1)
