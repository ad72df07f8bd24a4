"""List silences on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.alerts import parse_choice, silence_table
from clusters.management.base import (
    ExitCode,
    PanelCommand,
    add_limit,
    choices_help,
    validate_limit,
)
from clusters.queries.alerts.listing import CURRENT
from clusters.queries.alerts.silences import STATE_FILTERS, silence_list


class Command(PanelCommand):
    """Prints one line per silence, the latest start first."""

    help = gettext_noop("List the silences of alerts.")
    examples = ("", "--state expired", "--cluster shop")
    access = AccessLevel.VIEW
    token_scope = TokenScope.FILTERED

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--state", default=CURRENT, help=choices_help(STATE_FILTERS)
        )
        parser.add_argument(
            "--cluster",
            default="",
            metavar="NAME",
            help=_("only those of this cluster"),
        )
        add_limit(parser)

    def run(self, args: Namespace) -> ExitCode:
        validate_limit(args.limit)
        state = parse_choice("state", args.state, STATE_FILTERS)
        silences, more = silence_list(
            state, cluster=args.cluster, limit=args.limit, scope=self.actor.scope
        )
        if args.json:
            self.print_json([asdict(silence) for silence in silences])
        elif silences:
            self.print_table(silence_table(silences))
        else:
            self.print_line(_("No silences found."))
        if more:
            self.print_error(_("There are more. Raise --limit to see them."))
        return ExitCode.DONE
