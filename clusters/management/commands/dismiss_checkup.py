"""Dismiss or restore an item of a cluster's check-up from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.checkup.report import checkup_report


class Command(PanelCommand):
    """The item returns by itself if its evidence changes materially."""

    help = gettext_noop("Dismiss an item of a cluster's check-up.")
    examples = ("shop even_size", "shop even_size --restore")
    performs = actions.dismiss_checkup_item

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument("code", help=_("code of the item"))
        parser.add_argument(
            "--restore", action="store_true", help=_("show the item again")
        )

    def run(self, args: Namespace) -> ExitCode:
        if args.restore:
            actions.restore_checkup_item(self.actor, args.name, args.code)
        else:
            actions.dismiss_checkup_item(self.actor, args.name, args.code)
        if args.json:
            self.print_json(asdict(checkup_report(args.name)))
        else:
            message = (
                _("%s is not dismissed.") if args.restore else _("%s is dismissed.")
            )
            self.print_line(message % args.code)
        return ExitCode.DONE
