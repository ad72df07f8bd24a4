"""Accept an external cluster's smaller size from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.core.external.expected_size import describe_accepted
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.texts import translate


class Command(PanelCommand):
    """Prints the size that the panel now expects."""

    help = gettext_noop("Accept an external cluster's current voters and learners.")
    examples = ("pg", "pg --size 3")
    performs = actions.accept_cluster_size

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--size",
            type=int,
            metavar="N",
            help=_("the number of voters you saw; refused if it has changed since"),
        )

    def run(self, args: Namespace) -> ExitCode:
        size = actions.accept_cluster_size(self.actor, args.name, size=args.size)
        if args.json:
            page = queries.cluster_page(args.name, scope=self.actor.scope)
            self.print_json(asdict(page))
        else:
            self.print_line(translate(describe_accepted(args.name, size)))
        return ExitCode.DONE
