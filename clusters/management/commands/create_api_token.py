"""Create an API token from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.accounts.api_tokens import MAX_DAYS
from clusters.management import durations
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the token and nothing else; it is shown only once."""

    help = gettext_noop("Create an API token for a user and print it.")
    examples = ("--user admin --name ci",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--user", required=True, help=_("an active user, who will own the token")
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

    def run(self, args: Namespace) -> ExitCode:
        token = actions.create_token(args.user, args.name, days=args.days)
        if args.json:
            self.print_json({"token": token, "user": args.user, "name": args.name})
        else:
            self.print_line(token)
        return ExitCode.DONE
