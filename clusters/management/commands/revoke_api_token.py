"""Revoke an API token from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.accounts import token_listing
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Takes a key, because the names of tokens are not unique."""

    help = gettext_noop("Revoke an API token.")
    examples = ("pnl_0123456789a",)
    performs = actions.revoke_api_token

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "key",
            help=_("the ID that etcdpanel token list shows, or the complete token"),
        )

    def run(self, args: Namespace) -> ExitCode:
        token = token_listing.find_api_token(self.actor, args.key)
        actions.revoke_api_token(self.actor, token.key)
        if args.json:
            self.print_json(asdict(token))
        else:
            self.print_line(_("Revoked the token %(key)s of %(user)s.") % asdict(token))
        return ExitCode.DONE
