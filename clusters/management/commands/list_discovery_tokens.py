"""List discovery tokens on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand, add_limit, validate_limit
from clusters.management.stores import token_table
from clusters.queries.discovery.tokens import visible_tokens


class Command(PanelCommand):
    """Prints a line per token, newest first."""

    help = gettext_noop("List discovery tokens and the members registered with them.")
    examples = ("--store etcd-discovery",)
    access = AccessLevel.VIEW

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--store", default="", metavar="NAME", help=_("only tokens of this store")
        )
        add_limit(parser)

    def run(self, args: Namespace) -> ExitCode:
        validate_limit(args.limit)
        rows, _more = queries.token_list(store=args.store, limit=args.limit)
        tokens = visible_tokens(rows, self.actor.user, self.actor.token)
        if args.json:
            self.print_json([asdict(token) for token in tokens])
            return ExitCode.DONE
        for line in token_table(tokens):
            self.print_line(line)
        return ExitCode.DONE
