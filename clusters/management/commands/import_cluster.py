"""Create a cluster from a Compose file on the command line."""

from argparse import Namespace
from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from pathlib import Path
from textwrap import indent

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.core.compose.decoding import decode
from clusters.core.compose.tokens import TokenChoice
from clusters.core.errors import SpecError
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.management.arguments import add_argument
from clusters.management.base import ExitCode
from clusters.management.files import find_sibling, read_file_head
from clusters.management.host_checks import await_host_checks
from clusters.management.prompts import with_accepted_warnings
from clusters.management.provisioning import ProvisioningCommand, plan_json
from clusters.queries.compose.import_preview import ImportLine, ImportView, read_import
from clusters.queries.compose.yaml_io import MAX_FILE_BYTES


class Command(ProvisioningCommand):
    """Reports how the file was interpreted, then creates the cluster."""

    help = gettext_noop("Create a cluster from the etcd services in a Compose file.")
    examples = (
        "compose.yml --name shop --dry-run",
        "compose.yml --name shop --wait",
    )
    performs = actions.import_cluster

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("file", help=_("a Compose file; - for standard input"))
        parser.add_argument("--name", required=True, help=_("name of the new cluster"))
        for flag, default, metavar, help_text in (
            (
                "--version",
                "",
                "X.Y.Z",
                _("etcd version; default: that of the images in the file"),
            ),
            (
                "--bind-address",
                "",
                "IP",
                _("address that ports listen on; default: the file's, or 127.0.0.1"),
            ),
            (
                "--discovery",
                TokenChoice.KEEP.value,
                "WHAT",
                _("discovery token in the file: keep (default) or renew"),
            ),
            (
                "--service",
                "",
                "NAME",
                _("if the file has several clusters: a service of the one to import"),
            ),
            (
                "--env-file",
                "",
                "PATH",
                _("file with variables; default: the .env next to the Compose file"),
            ),
        ):
            parser.add_argument(flag, default=default, metavar=metavar, help=help_text)
        for flag, metavar, help_text in (
            (
                "--host",
                "NAME",
                _(
                    "host for members (repeatable); default: the first "
                    "usable one, containers before processes"
                ),
            ),
            ("--accept", "CODE", _("accept a warning by its code (repeatable)")),
        ):
            parser.add_argument(
                flag, metavar=metavar, action="append", default=[], help=help_text
            )
        add_argument(parser, CLUSTER_FIELDS["auto_defragment"])
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("print the plan and create nothing"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        env_file = args.env_file or find_sibling(args.file, ".env")
        if env_file and not args.json:
            self.print_line(_("Reading variables from %s.") % env_file)
        if not args.host:
            await_host_checks()
        view = read_import(
            _read_text(args.file, "file"),
            name=args.name,
            version=args.version,
            hosts=tuple(args.host),
            service=args.service,
            bind_address=args.bind_address,
            accept=args.accept,
            auto_defragment=args.auto_defragment,
            discovery=args.discovery,
            env_file=_read_text(env_file, "env-file") if env_file else "",
            env_path=_relative_path(env_file, args.file) if env_file else ".env",
        )
        if args.dry_run:
            return self._dry_run(args, view)
        self._print_report(args, view)
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.import_cluster(self.actor, view, accept=codes),
        )
        return self.report_operation(args, operation)

    def _dry_run(self, args: Namespace, view: ImportView) -> ExitCode:
        self._print_report(args, view)
        if view.problems or view.request is None:
            raise SpecError(view.problems)
        accept = (*view.request.accept, *args.accept)
        preview = queries.preview_cluster(replace(view.request, accept=accept))
        if args.json:
            request = replace(
                view.request, hosts=view.request.hosts or preview.spec.hosts
            )
            understood = asdict(replace(view, request=request))
            del understood["problems"], understood["needed"]
            del understood["offers_other_flags"], understood["request"]["root_password"]
            self.print_json({**understood, "plan": plan_json(preview)})
            return ExitCode.DONE
        return self.show_plan(args, preview)

    def _print_report(self, args: Namespace, view: ImportView) -> None:
        if args.json:
            return
        for heading, lines in (
            (_("Understood:"), view.understood if args.dry_run else ()),
            (_("Changed:"), view.changed),
            (_("Not understood:"), view.not_understood),
        ):
            for line in _section_lines(heading, lines):
                self.print_line(line)
        if view.joining:
            self.print_line(
                _("Add these lines so that the other services reach the cluster:")
            )
            self.print_line(indent(view.joining.rstrip(), "  "))


def _read_text(path: str, field: str) -> str:
    return decode(read_file_head(path, field=field, max_bytes=MAX_FILE_BYTES + 1))


def _section_lines(heading: str, lines: Sequence[ImportLine]) -> Iterator[str]:
    if lines:
        yield heading
    for line in lines:
        yield f"  {line.place}: {line.text}" if line.place else f"  {line.text}"


def _relative_path(env_file: str, compose_file: str) -> str:
    """Compare only the text, since the user's current folder may be elsewhere."""
    path, folder = Path(env_file), Path(compose_file).parent
    return str(path.relative_to(folder) if path.is_relative_to(folder) else path)
