"""Add a backup destination from the command line."""

from argparse import Namespace
from dataclasses import asdict, replace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.submission import AccessLevel
from clusters.core.backups.destination_fields import DESTINATION_FIELDS
from clusters.core.backups.destinations import build_destination_request
from clusters.management.arguments import add_argument, parse_fields
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import (
    destination_table,
    disk_warnings,
    wait_for_sync,
)
from clusters.management.files import read_text_file
from clusters.queries.backups.external import unencrypted_copies_warning
from clusters.queries.texts import translate

# Secrets come from files because `ps` shows arguments.
_FILE_FIELDS = ("secret_key", "passphrase", "ca")
# A passphrase cannot be changed, so such a destination would never work.
_PASSPHRASE_CODES = {"passphrase_wrong", "passphrase_missing", "place_open"}


class Command(PanelCommand):
    """Waits for a worker to open it, so that a wrong key is reported at once."""

    help = gettext_noop("Add a backup destination for copies of snapshots.")
    examples = (
        "nas /mnt/nas/etcd --passphrase-file passphrase.txt",
        "s3 s3://etcd --access-key ID --secret-key-file key",
    )
    access = AccessLevel.CHANGE

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument(
            "address", help=translate(DESTINATION_FIELDS["address"].help)
        )
        for name, row in DESTINATION_FIELDS.items():
            if name not in {*_FILE_FIELDS, "address"}:
                add_argument(parser, row)
        for flag, help_text in (
            ("--secret-key-file", _("file with the secret access key")),
            ("--ca-file", _("CA certificate (PEM)")),
            ("--passphrase-file", _("file with the passphrase that encrypts copies")),
        ):
            parser.add_argument(flag, default="", metavar="FILE", help=help_text)

    def run(self, args: Namespace) -> ExitCode:
        plain = {
            n: row for n, row in DESTINATION_FIELDS.items() if n not in _FILE_FIELDS
        }
        values = parse_fields(
            args, {n: row for n, row in plain.items() if n != "address"}
        )
        values |= {"name": args.name, "address": args.address}
        values |= {name: _read_file_option(args, name) for name in _FILE_FIELDS}
        if not values["passphrase"] and (warning := unencrypted_copies_warning()):
            self.print_error(warning)
        destination = wait_for_sync(
            actions.add_destination(self.actor, build_destination_request(values)).name
        )
        is_refused = destination.code in _PASSPHRASE_CODES
        if is_refused:
            actions.remove_destination(
                self.actor, destination.name, confirm=destination.name
            )
            advice = _("The destination was not added. Check --passphrase-file.")
            destination = replace(destination, cure=advice)
        if args.json:
            self.print_json(asdict(destination))
        elif not is_refused:
            self.print_table(destination_table([destination]))
            for line in disk_warnings([destination]):
                self.print_line(line)
            if destination.usable is None:
                self.print_line(
                    _(
                        "No worker has checked the destination yet. Is the panel "
                        "running?"
                    )
                )
        if destination.reason and not args.json:
            self.print_error(f"{destination.reason} {destination.cure}".rstrip())
        return ExitCode.DONE if destination.usable is not False else ExitCode.FAILED


def _read_file_option(args: Namespace, name: str) -> str:
    path = getattr(args, f"{name}_file")
    if not path:
        return ""
    content = read_text_file(path, field=f"{name}-file".replace("_", "-"))
    return content if name == "ca" else content.rstrip("\r\n")
