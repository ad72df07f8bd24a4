"""Django's command-line utility, with hyphenated names and suggestions."""

import gc
import getpass
import sys
from typing import NoReturn

from django.apps import apps
from django.core.exceptions import ImproperlyConfigured
from django.core.management import ManagementUtility, get_commands
from django.core.management.base import BaseCommand
from django.db.backends.signals import connection_created

from clusters.core.command_lookup import get_module
from clusters.core.command_names import TOP_LEVEL, VERBS
from clusters.core.old_names import OLD_COMMANDS
from etcdpanel import env, home
from etcdpanel.help_page import USER_COMMANDS
from etcdpanel.suggestions import report_unknown_command
from etcdpanel.up.console import LaunchError, print_error
from etcdpanel.up.schema_check import check_schema


class PanelManagementUtility(ManagementUtility):
    """Runs a command by its name, written with hyphens or with underscores."""

    def fetch_command(self, subcommand: str) -> BaseCommand:
        name = get_module(subcommand)
        if self.settings_exception is None and name not in get_commands():
            self.exit_unknown_command(subcommand)
        if self.settings_exception is None and self._names_no_app():
            self.exit_unknown_command(subcommand)
        if self.settings_exception is None and name in USER_COMMANDS:
            from clusters.management.terminal import keyboard
            from clusters.management.user_commands import record_saved_users

            record_saved_users()
            # `createsuperuser` has no method to override for its prompt.
            getpass.getpass = keyboard.getpass  # type: ignore[assignment]
        if name == "runserver":
            from etcdpanel.runserver import Command

            gc.enable()
            return Command()
        command = super().fetch_command(name)
        # Loaded objects live until exit, so exclude them from garbage collection.
        gc.freeze()
        gc.set_threshold(50_000)  # the default costs `migrate` an eighth of its time
        gc.enable()
        return command

    def _names_no_app(self) -> bool:
        """Return whether a command of Django's was typed for a cluster's."""
        match self.argv[1:3]:
            case ["check" | "migrate", label]:
                return label[:1] != "-" and label not in apps.app_configs
            case _:
                return False

    def main_help_text(self, commands_only: bool = False) -> str:  # noqa: FBT001, FBT002
        """Return Django's list. Programs get the modules, and people the verbs."""
        lines = super().main_help_text(commands_only).split("\n")
        if not commands_only and self.settings_exception is None:
            own = {name for name, app in get_commands().items() if app == "clusters"}
            at = lines.index(f"    {min(own)}")
            lines[at : at + len(own)] = (f"    {name}" for name in (*TOP_LEVEL, *VERBS))
        return "\n".join(line for line in lines if line.strip() not in OLD_COMMANDS)

    def exit_unknown_command(self, command: str) -> NoReturn:
        words = self.argv[self.argv.index(command, 1) :]
        report_unknown_command(self.prog_name, words, get_commands())
        sys.exit(1)


def execute(argv: list[str]) -> int:
    """Run a command; report an invalid setting in one line, without a traceback."""
    gc.disable()  # until the command is loaded, which creates no garbage
    connection_created.connect(_check_first_connection)
    try:
        _prepare_for(argv[1:])
        PanelManagementUtility(argv).execute()
    except LaunchError as error:
        print_error(error.full_message())
        return error.code
    except ImproperlyConfigured as error:
        print_error(str(error))
        return 1
    except EOFError:
        if USER_COMMANDS.keys().isdisjoint(argv[1:2]):
            raise
        print_error("The input ended before the answer. Nothing was changed.")
        return 1
    except PermissionError:
        if not (found := home.from_environment()).is_closed():
            raise
        print_error(f"This user cannot open {found.path}. Run this as its owner.")
        return 1
    finally:
        connection_created.disconnect(_check_first_connection)
        gc.enable()
    return 0


def _prepare_for(args: list[str]) -> None:
    """Prepare the home for the commands with which a Django developer begins."""
    match args:
        case ["runserver", *arguments]:
            from etcdpanel.runserver import prepare_environment

            prepare_environment(arguments)
        case ["migrate", *_] if not env.has_secret("ETCDPANEL_DATABASE_URL"):
            if not (found := home.from_environment()).path.exists():
                found.create()


def _check_first_connection(connection: object, **_: object) -> None:
    """Check only on connecting, because some commands need no database."""
    check_schema(connection)
    connection_created.disconnect(_check_first_connection)
