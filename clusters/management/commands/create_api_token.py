"""Create an API token from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.accounts import token_listing
from clusters.actions.accounts.api_tokens import MAX_DAYS
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management import durations
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints only the token to standard output; it is shown only once."""

    help = gettext_noop("Create an API token for a user and print it.")
    examples = ("--user admin --name ci", "--name grafana --read-only --cluster shop")
    performs = actions.new_api_token

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--user",
            help=_("an active user, who will own the token (default, if remote: you)"),
        )
        parser.add_argument("--name", required=True, help=_("what the token is for"))
        parser.register("type", int, durations.days)  # also takes `2w`
        parser.add_argument(
            "--days",
            type=int,
            default=MAX_DAYS,
            metavar="D",
            help=_("days until it expires (default and maximum: 365)"),
        )
        parser.add_argument(
            "--read-only", action="store_true", help=_("give it a viewer's rights")
        )
        parser.add_argument(
            "--cluster",
            action="append",
            metavar="NAME",
            help=_("limit it to this cluster (repeatable)"),
        )

    def run(self, args: Namespace) -> ExitCode:
        if not args.user and self.actor.user is None:
            text = say("Name the token's owner with --user.")
            raise SpecError([Problem(field="user", code="required", text=text)])
        token = actions.new_api_token(
            self.actor,
            args.name,
            days=args.days,
            username=args.user or "",
            read_only=args.read_only,
            clusters=args.cluster,
        )
        details = token_listing.find_api_token(self.actor, token)
        if args.json:
            self.print_json({"token": token, **asdict(details)})
            return ExitCode.DONE
        self.print_line(token)
        own = self.actor.token
        if own is not None and details.expires_at == own.expiry:
            message = _("It expires with the token that created it, on %s.")
            self.print_error(message % f"{own.expiry:%Y-%m-%d}")
        return ExitCode.DONE
