"""Export a cluster from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.management.base import ExitCode, PanelCommand, choices_help
from clusters.management.files import write_files
from clusters.queries.exports import FORMATS, export_cluster


class Command(PanelCommand):
    """Prints the files, or writes them into a folder."""

    help = gettext_noop("Export a cluster so that it runs without the panel.")
    examples = ("shop > compose.yml", "shop --format systemd --to units")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--format", default=FORMATS[0], metavar="FORM", help=choices_help(FORMATS)
        )
        parser.add_argument(
            "--to",
            default="",
            metavar="FOLDER",
            help=_("write the files into this folder"),
        )

    def run(self, args: Namespace) -> ExitCode:
        exported = export_cluster(args.name, args.format)
        paths = write_files(args.to, exported.files) if args.to else []
        if args.json:
            self.print_json({"format": exported.format, "files": dict(exported.files)})
        elif paths:
            for path in paths:
                self.print_line(str(path))
        else:
            self.stdout.write(exported.text, ending="")
        return ExitCode.DONE
