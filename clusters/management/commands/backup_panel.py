"""Write an encrypted archive of the panel itself."""

from argparse import Namespace
from pathlib import Path

from django.core.management.base import CommandParser
from django.template.defaultfilters import filesizeformat
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.panel import backup_panel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.destinations import read_file_option


class Command(PanelCommand):
    """Local only: the archive is the key to every host."""

    help = gettext_noop("Back up the panel's database and keys to an encrypted file.")
    examples = ("panel.archive --passphrase-file passphrase.txt",)

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("file", metavar="FILE", help=_("the archive to write"))
        parser.add_argument(
            "--passphrase-file",
            required=True,
            metavar="FILE",
            help=_("file with the passphrase of the archive"),
        )

    def run(self, args: Namespace) -> ExitCode:
        passphrase = read_file_option(args, "passphrase", is_new=True)
        size = backup_panel(self.actor, Path(args.file), passphrase)
        file = str(args.file).rstrip("/")  # it is no folder
        if args.json:
            self.print_json({"file": file, "size": size})
            return ExitCode.DONE
        self.print_line(
            _("Wrote %(file)s (%(size)s). Keep it and its passphrase off this machine.")
            % {"file": file, "size": filesizeformat(size).replace("\xa0", " ")}
        )
        return ExitCode.DONE
