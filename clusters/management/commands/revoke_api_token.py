"""Revoke an API token from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.accounts import token_listing
from clusters.core.errors import NotFoundError
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.account_details import TokenDetails


class Command(PanelCommand):
    """Takes a name only if one token has it; a remote user's must be their own."""

    help = gettext_noop("Revoke an API token.")
    examples = ("pnl_0123456789a",)
    performs = actions.revoke_api_token

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "key",
            help=_("the token's ID or name, or the complete token"),
        )

    def run(self, args: Namespace) -> ExitCode:
        token = self._find(args.key)
        actions.revoke_api_token(self.actor, token.key)
        if args.json:
            self.print_json(asdict(token))
        else:
            self.print_line(_("Revoked the token %(key)s of %(user)s.") % asdict(token))
        return ExitCode.DONE

    def _find(self, reference: str) -> TokenDetails:
        try:
            return token_listing.find_api_token(self.actor, reference)
        except NotFoundError as error:
            tokens = token_listing.list_api_tokens(self.actor)
            named = [token for token in tokens if token.name == reference]
            if not named:
                raise
            if len(named) == 1 and (
                self.actor.user is None or named[0].user == self.actor.name
            ):
                return named[0]
            text = say(
                "Give the ID of the token to revoke: {tokens}",
                tokens=", ".join(f"{token.key} ({token.user})" for token in named),
            )
            raise NotFoundError(text, code=error.code) from None
