"""Turn a backup destination's weekly recovery drills on or off."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.drill_schedule import set_drill_schedule
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.backups.drill_reports import (
    describe_schedule,
    describe_weekly_download,
    drill_schedule,
)


class Command(PanelCommand):
    """Prints the new setting with the download size to expect."""

    help = gettext_noop("Drill each cluster's recovery from a destination weekly.")
    examples = ("offsite", "offsite --off")
    performs = set_drill_schedule

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument("--off", action="store_true", help=_("stop weekly drills"))

    def run(self, args: Namespace) -> ExitCode:
        set_drill_schedule(self.actor, args.name, weekly=not args.off)
        if args.json:
            self.print_json(drill_schedule(args.name))
            return ExitCode.DONE
        self.print_line(describe_schedule(args.name, is_weekly=not args.off))
        if not args.off:
            self.print_line(describe_weekly_download())
        return ExitCode.DONE
