"""Upload an external snapshot from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.data_directory import database_path
from clusters.management.files import STANDARD_INPUT, read_chunks
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.management.snapshots import snapshot_table


class Command(PanelCommand):
    """Copies the file, so the original can be deleted afterwards."""

    help = gettext_noop("Upload a snapshot that was made elsewhere.")
    examples = ("etcd-snapshot-1766412000 --name shop", "- --name shop")
    performs = actions.upload_snapshot

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "file",
            help=_("a snapshot, an archive, a data directory, or - for standard input"),
        )
        parser.add_argument(
            "--name",
            default="",
            help=_("name of the source cluster (default: from the file name)"),
        )
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        file_name = "" if args.file == STANDARD_INPUT else args.file
        with actions.upload_snapshot(self.actor, name=args.name) as upload:
            for chunk in read_chunks(database_path(args.file), field="file"):
                upload.write(chunk)
            snapshot = with_accepted_warnings(
                self,
                args,
                lambda codes: upload.keep(file=file_name, accept=codes),
                _("Upload it anyway? [y/N] "),
            )
        row = queries.snapshot_row(snapshot.pk)
        if args.json:
            self.print_json(asdict(row))
        else:
            self.print_table(snapshot_table([row]))
        return ExitCode.DONE
