"""List discovery stores on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.stores import store_table


class Command(PanelCommand):
    """Prints one line per store, then the reason for each unusable one."""

    help = gettext_noop("List discovery stores and their state.")
    examples = ("",)
    access = AccessLevel.VIEW

    def run(self, args: Namespace) -> ExitCode:
        stores = queries.store_list()
        if args.json:
            self.print_json([asdict(store) for store in stores])
            return ExitCode.DONE
        for line in store_table(stores):
            self.print_line(line)
        for store in stores:
            if store.reason:
                self.print_line(f"{store.name}: {store.reason} {store.cure}".rstrip())
        return ExitCode.DONE
