"""Revoke an API token from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.accounts import token_listing
from clusters.actions.accounts.api_tokens import preview_revocation
from clusters.core.errors import NotFoundError
from clusters.core.text import say
from clusters.management.base import ExitCode, PanelCommand
from clusters.models.accounts.lineage import ReplacedToken
from clusters.queries.account_details import TokenDetails
from clusters.queries.revocations import describe_descendants
from clusters.queries.texts import translate


class Command(PanelCommand):
    """Takes a name only if one token has it; a remote user's must be their own."""

    help = gettext_noop("Revoke an API token, and those that were made with it.")
    examples = ("pnl_0123456789a", "pnl_0123456789a --keep pnl_fedcba98765")
    performs = actions.revoke_api_token

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "key",
            help=_("the token's ID or name, or the complete token"),
        )
        parser.add_argument(
            "--keep",
            action="append",
            metavar="ID",
            help=_("spare this token, which was made with it (repeatable)"),
        )

    def run(self, args: Namespace) -> ExitCode:
        key = self._find_key(args.key)
        revoked = actions.revoke_api_token(self.actor, key, keep=args.keep or ())
        fields = asdict(revoked)
        if args.json:
            token = fields.pop("token") or {}
            del fields["user_id"]
            self.print_json(token | fields)
            return ExitCode.DONE
        self.print_line(_("Revoked the token %(key)s of %(user)s.") % fields)
        if also := describe_descendants(revoked):
            self.print_line(translate(also))
        return ExitCode.DONE

    def _find_key(self, reference: str) -> str:
        try:
            return preview_revocation(self.actor, reference).key
        except NotFoundError as error:
            tokens: tuple[TokenDetails | ReplacedToken, ...] = (
                *token_listing.list_api_tokens(self.actor),
                *token_listing.list_replaced_tokens(self.actor),
            )
            named = [token for token in tokens if token.name == reference]
            if not named:
                raise
            if len(named) == 1 and (
                self.actor.user is None or named[0].user == self.actor.name
            ):
                return named[0].key
            text = say(
                "Give the ID of the token to revoke: {tokens}",
                tokens=", ".join(f"{token.key} ({token.user})" for token in named),
            )
            raise NotFoundError(text, code=error.code) from None
