"""Add a user of the panel from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import named_users
from clusters.management.accounts import (
    add_user_argument,
    create_password_link,
)
from clusters.management.base import ExitCode, PanelCommand, choices_help


class Command(PanelCommand):
    """The user chooses the password, so the admin never learns it."""

    help = gettext_noop("Add a user, and print a link to set the password.")
    examples = ("ann", "bob --role viewer")
    performs = named_users.add_user

    def add_arguments(self, parser: CommandParser) -> None:
        add_user_argument(parser)
        parser.add_argument(
            "--role",
            default=named_users.DEFAULT_ROLE,
            help=choices_help(named_users.ROLE_NAMES),
        )

    def run(self, args: Namespace) -> ExitCode:
        user = named_users.add_user(self.actor, args.user, args.role)
        link = create_password_link(self.actor, user.name)
        if args.json:
            self.print_json(asdict(user) | {"password_link": link})
        else:
            message = _("Added %(name)s as %(role)s. Their one-time password link:")
            self.print_line(message % asdict(user))
            self.print_line(link)
        return ExitCode.DONE
