"""Replace a backup destination's access key from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import destination_table, wait_for_sync
from clusters.management.files import read_text_file


class Command(PanelCommand):
    """Waits for a worker to try the new key."""

    help = gettext_noop("Replace the access key of a bucket.")
    examples = ("s3 --access-key AKIA… --secret-key-file key.txt",)
    performs = actions.change_key

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument(
            "--access-key", required=True, metavar="ID", help=_("access key ID")
        )
        parser.add_argument(
            "--secret-key-file",
            required=True,
            metavar="FILE",
            help=_("file with the secret access key; - for standard input"),
        )

    def run(self, args: Namespace) -> ExitCode:
        secret = read_text_file(args.secret_key_file, field="secret-key-file").rstrip(
            "\r\n"
        )
        actions.change_key(self.actor, args.name, args.access_key, secret)
        destination = wait_for_sync(args.name)
        if args.json:
            self.print_json(asdict(destination))
        else:
            self.print_table(destination_table([destination]))
        if destination.reason and not args.json:
            self.print_error(f"{destination.reason} {destination.cure}".rstrip())
        return ExitCode.DONE if destination.usable is not False else ExitCode.FAILED
