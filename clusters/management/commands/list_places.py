"""List the places for copies of snapshots on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.management.asking import Exit, PanelCommand
from clusters.management.places import disk_warnings, place_table


class Command(PanelCommand):
    """One line a place; then why one can not be used."""

    help = gettext_noop("List the places that keep copies of snapshots.")
    examples = ("",)

    def ask(self, given: Namespace) -> Exit:
        places = queries.place_list()
        if given.json:
            self.print_json([asdict(place) for place in places])
            return Exit.DONE
        if not places:
            self.say(_("No places: snapshots are only on the panel's disk."))
            return Exit.DONE
        self.say_table(place_table(places))
        for line in disk_warnings(places):
            self.say(line)
        for place in places:
            if place.reason:
                self.say(f"{place.name}: {place.reason} {place.cure}".rstrip())
        return Exit.DONE
