"""List the panel's users on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import named_users
from clusters.management.accounts import (
    user_table,
)
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints one line per user, by name."""

    help = gettext_noop("List the panel's users and their roles.")
    examples = ("",)
    performs = named_users.list_users

    def run(self, args: Namespace) -> ExitCode:
        users = named_users.list_users(self.actor)
        if args.json:
            self.print_json([asdict(user) for user in users])
        elif users:
            self.print_table(user_table(users))
        else:
            self.print_line(_("No users found."))
        return ExitCode.DONE
