"""Turn automatic defragmentation on or off from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.automatic_maintenance import set_auto_defragmentation
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.maintenance_lines import defragmentation_lines
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.queries.maintenance import auto_defragmentation


class Command(PanelCommand):
    """It never compacts."""

    help = gettext_noop("Defragment a cluster whenever enough space is reclaimable.")
    examples = ("shop on", "shop on --percent 30 --min-size 500MB", "shop off")
    performs = set_auto_defragmentation

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "state", type=str.lower, choices=("on", "off"), help=_("what to do")
        )
        parser.add_argument(
            "--percent",
            type=int,
            metavar="N",
            help=_("the unused share of the database (initially 45)"),
        )
        parser.add_argument(
            "--min-size",
            default="",
            metavar="SIZE",
            help=_("the smallest database to defragment (initially 100MB)"),
        )
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        with_accepted_warnings(
            self,
            args,
            lambda codes: set_auto_defragmentation(
                self.actor,
                args.name,
                enabled=args.state == "on",
                percent=args.percent,
                min_size=args.min_size,
                accept=codes,
            ),
            _("Do it anyway? [y/N] "),
        )
        found = auto_defragmentation(args.name)
        if args.json:
            self.print_json(asdict(found))
        else:
            for line in defragmentation_lines(found):
                self.print_line(line)
        return ExitCode.DONE
