"""Approve a backup destination for TLS keys from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import destination_table, key_notes, wait_for_sync


class Command(PanelCommand):
    """Waits for a worker to write or delete the key files."""

    help = gettext_noop("Approve an encrypted destination for the clusters' CA keys.")
    examples = ("offsite", "offsite --withdraw")
    access = AccessLevel.MANAGE_HOSTS

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument(
            "--withdraw",
            action="store_true",
            help=_("withdraw the approval and delete the keys there"),
        )

    def run(self, args: Namespace) -> ExitCode:
        actions.approve_destination(self.actor, args.name, approved=not args.withdraw)
        destination = wait_for_sync(args.name)
        if args.json:
            self.print_json(asdict(destination))
        else:
            self.print_table(destination_table([destination]))
            for line in key_notes([destination]):
                self.print_line(line)
        if destination.reason and not args.json:
            self.print_error(f"{destination.reason} {destination.cure}".rstrip())
        return ExitCode.DONE if destination.usable is not False else ExitCode.FAILED
