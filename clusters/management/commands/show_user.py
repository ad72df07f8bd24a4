"""Show one of the panel's users on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters.actions.accounts import named_users, token_listing
from clusters.management.accounts import (
    add_user_argument,
    token_table,
    user_table,
)
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the user, then their tokens."""

    help = gettext_noop("Show a user and their API tokens.")
    examples = ("ann",)
    performs = named_users.show_user

    def add_arguments(self, parser: CommandParser) -> None:
        add_user_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        user = named_users.show_user(self.actor, args.user)
        tokens = token_listing.list_api_tokens(self.actor, user.name)
        if args.json:
            self.print_json(asdict(user) | {"tokens": [asdict(t) for t in tokens]})
            return ExitCode.DONE
        self.print_table(user_table([user]))
        if tokens:
            self.print_table(["", *token_table(tokens)])
        return ExitCode.DONE
