"""Export keys to a file from the command line."""

from argparse import Namespace
from contextlib import suppress
from functools import partial
from pathlib import Path

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.keyspace.export import (
    KeyExport,
    empty_export_warning,
    export_prefix,
)
from clusters.core.keyspace.export_formats import ExportFormat
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.files import write_chunks
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.queries.advisory import refuse_unaccepted


class Command(PanelCommand):
    """Writes the keys as they were at one revision."""

    help = gettext_noop("Export keys with their values to a file.")
    examples = ("shop keys.json", "shop config.yaml --prefix /config/")
    performs = export_prefix

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "file", type=Path, help=_("file to write, or - for standard output")
        )
        parser.add_argument(
            "--prefix", default="", help=_("only the keys with this prefix")
        )
        parser.add_argument(
            "--format",
            type=str.lower,
            choices=[each.value for each in ExportFormat],
            help=_(
                "as etcdctl get -w json prints it, or a map from keys to values "
                "(default: yaml for a .yaml file, otherwise etcdctl)"
            ),
        )
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        is_yaml = args.file.suffix.lower() in {".yaml", ".yml"}
        chosen = ExportFormat(args.format or ("yaml" if is_yaml else "etcdctl"))
        export = export_prefix(self.actor, args.name, args.prefix, chosen)
        if str(args.file) == "-":
            self._check_empty(args, export)
            self._print_export(export)
            return ExitCode.DONE
        with export.delivering():
            self._check_empty(args, export)
            write_chunks(args.file, export.chunks, field="file", is_private=True)
        result = {
            "file": str(args.file),
            "count": export.total,
            "revision": export.revision,
        }
        if args.json:
            self.print_json(result)
        else:
            template = _("Keys at revision %(revision)s written to %(file)s: %(count)s")
            self.print_line(template % result)
        return ExitCode.DONE

    def _check_empty(self, args: Namespace, export: KeyExport) -> None:
        if export.total:
            return
        path = str(args.file)
        found = path != "-" and self.terminal.inspect(path)
        replaces = found and found.is_file and found.size != 0
        problem = empty_export_warning(args.prefix, path if replaces else "")
        check = partial(refuse_unaccepted, [problem])
        with_accepted_warnings(self, args, check, _("Do it anyway? [y/N] "))

    def _print_export(self, export: KeyExport) -> None:
        # A reader that has left, such as `head`, is no error, but lacks some keys.
        with suppress(BrokenPipeError), export.delivering():
            for chunk in export.chunks:
                self.stdout.write(chunk.decode(), ending="")
            self.stdout.flush()
            if self.terminal.is_output_closed():
                raise BrokenPipeError
