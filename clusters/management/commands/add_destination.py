"""Add a backup destination from the command line."""

from argparse import Namespace
from dataclasses import asdict, replace
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.core.backups.destination_fields import DESTINATION_FIELDS
from clusters.core.backups.destinations import (
    ENCRYPTS_BY_DEFAULT,
    build_destination_request,
)
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import (
    add_access_arguments,
    destination_table,
    read_destination_values,
    storage_warnings,
    wait_for_sync,
)
from clusters.management.progress import explain_delay
from clusters.management.prompts import is_interactive, read_new_passphrase
from clusters.queries import DestinationRow
from clusters.queries.backups.drill_reports import (
    describe_schedule,
    describe_weekly_download,
)
from clusters.queries.backups.drill_results import weekly_drill_bytes
from clusters.queries.backups.external import unencrypted_copies_warning
from clusters.queries.texts import translate

# A passphrase cannot be changed, so such a destination would never work.
_PASSPHRASE_CODES = {"passphrase_wrong", "passphrase_missing", "place_open"}


class Command(PanelCommand):
    """Waits for a worker to open it, so that a wrong key is reported at once."""

    help = gettext_noop("Add a backup destination for copies of snapshots.")
    examples = (
        "nas /mnt/nas/etcd --passphrase-file passphrase.txt",
        "s3 s3://MY_S3 --access-key ID --secret-key-file key",
        "azure az://etcd --secret-key-file connection.txt",
    )
    performs = actions.add_destination

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument(
            "address", help=translate(DESTINATION_FIELDS["address"].help)
        )
        add_access_arguments(parser)
        encryption = parser.add_mutually_exclusive_group()
        encryption.add_argument(
            "--passphrase-file",
            default="",
            metavar="FILE",
            help=_("file with the passphrase that encrypts copies; a terminal asks"),
        )
        encryption.add_argument(
            "--no-encryption",
            action="store_false",
            dest="encryption",
            default=ENCRYPTS_BY_DEFAULT,
            help=_("do not encrypt; also for a destination with unencrypted copies"),
        )
        parser.add_argument(
            "--weekly-drill",
            action="store_true",
            help=_("test each cluster's recovery from it once a week"),
        )

    def run(self, args: Namespace) -> ExitCode:
        values = self._read_values(args)
        added = actions.add_destination(
            self.actor,
            build_destination_request(values),
            weekly_drill=args.weekly_drill,
        )
        destination = wait_for_sync(added.name)
        is_refused = destination.code in _PASSPHRASE_CODES
        if is_refused:
            actions.remove_destination(
                self.actor, destination.name, confirm=destination.name
            )
            advice = _advise_after_refusal(destination.code)
            destination = replace(destination, cure=advice)
        if args.json:
            size = {"weekly_drill_bytes": weekly_drill_bytes()}
            self.print_json(asdict(destination) | size)
        elif not is_refused:
            self.print_table(destination_table([destination]))
            for line in storage_warnings([destination]):
                self.print_line(line)
            if destination.usable is None:
                self.print_line(
                    explain_delay(_("No worker has checked the destination yet."))
                )
            self._offer_next_step(destination)
        if destination.reason and not args.json:
            self._explain_failure(destination, is_kept=not is_refused)
        return ExitCode.DONE if destination.usable is not False else ExitCode.FAILED

    def _read_values(self, args: Namespace) -> dict[str, Any]:
        values = read_destination_values(args, is_new=True)
        values |= {"name": args.name, "encryption": args.encryption}
        can_ask = is_interactive(self) and not args.json
        if args.encryption and not args.passphrase_file and can_ask:
            values["passphrase"] = self._ask_for_passphrase()
        if not args.encryption and (warning := unencrypted_copies_warning()):
            self.print_error(warning)
        return values

    def _ask_for_passphrase(self) -> str:
        self.print_error(
            _("If the passphrase is lost, only this panel can decrypt the copies.")
        )
        return read_new_passphrase()

    def _explain_failure(self, destination: DestinationRow, *, is_kept: bool) -> None:
        self.print_error(f"{destination.reason} {destination.cure}".rstrip())
        if is_kept:
            kept = _("It was added, and the panel keeps trying. To remove it: %s")
            line = self.command_line("remove_destination", destination.name)
            self.print_error(kept % line)

    def _offer_next_step(self, destination: DestinationRow) -> None:
        if destination.usable is False:
            return
        if destination.copies and not weekly_drill_bytes():  # none is of a cluster here
            found = _("To list the snapshots there: %(list)s. To restore: %(restore)s")
            restore = "etcdpanel cluster restore NAME --at latest --as NEW_NAME"
            commands = {"list": self.command_line("list_snapshots"), "restore": restore}
            self.print_line(found % commands)
            if not destination.weekly_drill:
                return
        self.print_line(describe_weekly_download())
        if destination.weekly_drill:
            self.print_line(describe_schedule(destination.name, is_weekly=True))
        else:
            line = self.command_line("schedule_drills", destination.name)
            self.print_line(_("They are off. To turn them on: %s") % line)


def _advise_after_refusal(code: str) -> str:
    if code == "place_open":
        return _(
            "The destination was not added. Use --no-encryption, or choose another "
            "folder."
        )
    return _("The destination was not added. Check --passphrase-file.")
