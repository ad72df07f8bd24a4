"""List API tokens on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import token_listing
from clusters.management.accounts import (
    token_table,
)
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints one line per token, without its secret part."""

    help = gettext_noop("List your API tokens; as an admin, those of all users.")
    examples = ("", "--user ann")
    performs = token_listing.list_api_tokens

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("--user", default="", help=_("only those of this user"))

    def run(self, args: Namespace) -> ExitCode:
        tokens = token_listing.list_api_tokens(self.actor, args.user)
        tokens = tuple(sorted(tokens, key=lambda one: (one.user, one.created_at)))
        if args.json:
            self.print_json([asdict(token) for token in tokens])
        elif tokens:
            self.print_table(token_table(tokens))
        else:
            self.print_line(_("No API tokens found."))
        return ExitCode.DONE
