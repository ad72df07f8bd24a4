"""Approve a backup destination for TLS keys or panel archives from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import destination_table, key_notes, wait_for_sync
from clusters.queries import DestinationRow
from clusters.queries.backups.destinations import passphrase_entered_by


class Command(PanelCommand):
    """Waits for a worker to write or delete the files."""

    help = gettext_noop(
        "Approve an encrypted destination for CA keys or panel archives."
    )
    examples = ("offsite", "offsite --withdraw", "offsite --archives")
    # Checked here, because --archives selects one of two actions.
    access = AccessLevel.MANAGE_HOSTS

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument(
            "--archives",
            action="store_true",
            help=_("for archives of the panel, instead of CA keys"),
        )
        parser.add_argument(
            "--withdraw",
            action="store_true",
            help=_("withdraw the approval and delete the keys or archives there"),
        )

    def run(self, args: Namespace) -> ExitCode:
        approve = approve_archives if args.archives else actions.approve_destination
        approve(self.actor, args.name, approved=not args.withdraw)
        destination = wait_for_sync(args.name)
        if args.json:
            self.print_json(asdict(destination))
        else:
            if args.withdraw:
                self._print_withdrawal(destination, archives=args.archives)
            self.print_table(destination_table([destination]))
            for line in key_notes([destination]):
                self.print_line(line)
            user = passphrase_entered_by(args.name)
            if user and args.archives and not args.withdraw:
                entered = _("The passphrase was entered by %(user)s.")
                self.print_line(entered % {"user": user})
        if destination.reason and not args.json:
            self.print_error(f"{destination.reason} {destination.cure}".rstrip())
        return ExitCode.DONE if destination.usable is not False else ExitCode.FAILED

    def _print_withdrawal(self, destination: DestinationRow, *, archives: bool) -> None:
        """Say what is deleted, and how to withdraw the other approval."""
        if archives:
            done = _(
                "%(name)s is not approved for panel archives. The panel deletes any "
                "that it saved there (%(count)s left). Snapshots are still copied."
            )
            other = _(
                "%(name)s is still approved for CA keys. To withdraw that too: "
                "%(command)s"
            )
            count, has_other = destination.archives, destination.approved_for_keys
        else:
            done = _(
                "%(name)s is not approved for CA keys. The panel deletes any that it "
                "saved there (%(count)s left). Snapshots are still copied."
            )
            other = _(
                "%(name)s is still approved for panel archives, which contain the CA "
                "keys. To withdraw that too: %(command)s"
            )
            count, has_other = destination.key_copies, destination.approved_for_archives
        flags = ["--withdraw"] if archives else ["--archives", "--withdraw"]
        command = self.command_line("approve_destination", destination.name, *flags)
        values = {"name": destination.name, "count": count, "command": command}
        self.print_line(done % values)
        if has_other:
            self.print_line(other % values)
