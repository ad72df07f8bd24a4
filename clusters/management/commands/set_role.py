"""Give a user another role from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters.actions.accounts import named_users
from clusters.management.accounts import (
    add_user_argument,
)
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Changes the role and nothing else."""

    help = gettext_noop("Change the role of a user.")
    examples = ("ann viewer",)
    performs = named_users.update_user

    def add_arguments(self, parser: CommandParser) -> None:
        add_user_argument(parser)
        # argparse's `choices` would list the old names.
        roles = ", ".join(named_users.ROLE_NAMES)
        parser.add_argument("role", metavar="role", help=roles)

    def run(self, args: Namespace) -> ExitCode:
        role = named_users.parse_role(args.role)
        change = named_users.UserChange(role=role)
        user = named_users.update_user(self.actor, args.user, change)
        if args.json:
            self.print_json({"user": user.name, "role": role})
        else:
            self.print_line(f"{user.name}: {args.role}")
        return ExitCode.DONE
