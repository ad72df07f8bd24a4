"""Replace a backup destination's credentials from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import (
    add_credential_arguments,
    destination_table,
    read_file_option,
    wait_for_sync,
)


class Command(PanelCommand):
    """Waits for a worker to try the new key."""

    help = gettext_noop("Replace the credentials of a bucket or container.")
    examples = (
        "s3 --access-key AKIA… --secret-key-file key.txt",
        "azure --secret-key-file sas.txt",
        "s3 --machine-identity",
    )
    performs = actions.change_key

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        add_credential_arguments(parser)
        parser.set_defaults(access_key=None, secret_key_file=None)  # as released

    def run(self, args: Namespace) -> ExitCode:
        actions.change_key(
            self.actor,
            args.name,
            args.access_key or "",
            read_file_option(args, "secret_key"),
            machine_identity=args.machine_identity,
        )
        destination = wait_for_sync(args.name)
        if args.json:
            self.print_json(asdict(destination))
        else:
            self.print_table(destination_table([destination]))
        if destination.reason and not args.json:
            self.print_error(f"{destination.reason} {destination.cure}".rstrip())
        return ExitCode.DONE if destination.usable is not False else ExitCode.FAILED
