"""Let the API tokens of a restored panel work again."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.accounts import token_listing
from clusters.actions.accounts.restored_tokens import confirm_tokens
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.management.accounts import token_table
from clusters.management.base import ExitCode, PanelCommand
from clusters.models.api_token import KEY_LENGTH


class Command(PanelCommand):
    """Local only: any credential of a restored panel may have been withdrawn since."""

    help = gettext_noop("List or confirm the API tokens that a restore has suspended.")
    examples = ("", "pnl_0123456789a", "--all")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "keys", nargs="*", metavar="ID", help=_("the tokens that shall work again")
        )
        parser.add_argument(
            "--all", action="store_true", help=_("confirm all suspended tokens")
        )

    def run(self, args: Namespace) -> ExitCode:
        if args.all and args.keys:
            text = say("Give either the IDs of tokens or --all.")
            raise field_error("all", "conflicting_options", text)
        keys = None if args.all else [key[:KEY_LENGTH] for key in args.keys]
        confirmed = () if keys == [] else confirm_tokens(self.actor, keys)
        tokens = token_listing.list_api_tokens(self.actor)
        suspended = [one for one in tokens if one.is_suspended and not one.is_expired]
        if args.json:
            found = {"confirmed": confirmed, "suspended": suspended}
            self.print_json({k: list(map(asdict, v)) for k, v in found.items()})
            return ExitCode.DONE
        if confirmed:
            self.print_table([_("Confirmed:"), *token_table(confirmed), ""])
        if not suspended:
            self.print_line(_("No API token is suspended."))
            return ExitCode.DONE
        self.print_table([_("Suspended:"), *token_table(suspended), ""])
        self.print_line(
            _(
                "Revoke those that were revoked after the backup. Confirm the others "
                "by their IDs, or all with: etcdpanel token confirm --all"
            )
        )
        return ExitCode.DONE
