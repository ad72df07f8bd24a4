"""List backup destinations on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.management.asking import ExitCode, PanelCommand
from clusters.management.places import destination_table, disk_warnings


class Command(PanelCommand):
    """Prints a line per destination, then the reason for each unusable one."""

    help = gettext_noop("List backup destinations.")
    examples = ("",)

    def run(self, given: Namespace) -> ExitCode:
        places = queries.destination_list()
        if given.json:
            self.print_json([asdict(place) for place in places])
            return ExitCode.DONE
        if not places:
            self.print_line(
                _("No destinations: snapshots are only on the panel's disk.")
            )
            return ExitCode.DONE
        self.print_table(destination_table(places))
        for line in disk_warnings(places):
            self.print_line(line)
        for place in places:
            if place.reason:
                self.print_line(f"{place.name}: {place.reason} {place.cure}".rstrip())
        return ExitCode.DONE
