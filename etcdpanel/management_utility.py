"""Django's command-line utility, with hyphenated names and suggestions."""

import sys
from difflib import get_close_matches
from typing import NoReturn

from django.core.exceptions import ImproperlyConfigured
from django.core.management import ManagementUtility, get_commands
from django.core.management.base import BaseCommand

from clusters.core.old_names import OLD_COMMANDS
from etcdpanel.installation import LAUNCHER_COMMANDS
from etcdpanel.up.console import print_error

MAX_SUGGESTIONS = 5


class PanelManagementUtility(ManagementUtility):
    """Runs a command by its name, written with hyphens or with underscores."""

    def fetch_command(self, subcommand: str) -> BaseCommand:
        name = subcommand.replace("-", "_")
        if self.settings_exception is None and name not in get_commands():
            self.exit_unknown_command(subcommand)
        return super().fetch_command(name)

    def main_help_text(self, commands_only: bool = False) -> str:  # noqa: FBT001, FBT002
        """Return Django's list of commands, without the old names."""
        lines = super().main_help_text(commands_only).split("\n")
        return "\n".join(line for line in lines if line.strip() not in OLD_COMMANDS)

    def exit_unknown_command(self, command: str) -> NoReturn:
        current = get_commands().keys() - OLD_COMMANDS.keys()
        names = [*LAUNCHER_COMMANDS, *(name.replace("_", "-") for name in current)]
        print_error(f"Unknown command: {command}")
        if found := suggest_commands(command.replace("_", "-"), sorted(names)):
            print_error(f"Did you mean {' or '.join(found)}?")
        print_error(f"All commands: {self.prog_name} help")
        sys.exit(1)


def suggest_commands(command: str, names: list[str]) -> list[str]:
    """Return the commands that contain the word, or else the closest name.

    Those that begin with it come first: `snapshot` suggests `snapshot-cluster`.
    """
    containing = [name for name in names if command in name.split("-")]
    containing.sort(key=lambda name: not name.startswith(command))
    return containing[:MAX_SUGGESTIONS] or get_close_matches(command, names, n=1)


def execute(argv: list[str]) -> int:
    """Run a command; report an invalid setting in one line, without a traceback."""
    try:
        PanelManagementUtility(argv).execute()
    except ImproperlyConfigured as error:
        print_error(str(error))
        return 1
    return 0
