"""Create a link for setting a password from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters.actions.accounts.named_users import create_password_path
from clusters.management.accounts import (
    add_user_argument,
    create_password_link,
)
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the link and nothing else; the current password works until it is used."""

    help = gettext_noop("Print a one-time link at which a user sets a password.")
    examples = ("ann",)
    performs = create_password_path

    def add_arguments(self, parser: CommandParser) -> None:
        add_user_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        link = create_password_link(self.actor, args.user)
        if args.json:
            self.print_json({"password_link": link})
        else:
            self.print_line(link)
        return ExitCode.DONE
