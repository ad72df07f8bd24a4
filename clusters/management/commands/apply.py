"""Apply a file of definitions from the command line."""

from argparse import SUPPRESS, Namespace
from functools import partial

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.rollouts.requests import apply_file, preview_apply
from clusters.actions.submission import AccessLevel
from clusters.core.rollouts.fields import MAX_FILE_BYTES, build_schema
from clusters.management.base import ExitCode
from clusters.management.files import read_file_head
from clusters.management.rollouts import RolloutCommand


class Command(RolloutCommand):
    """Deletes no cluster, and leaves omitted fields alone."""

    help = gettext_noop("Create and change clusters to match a file.")
    examples = ("clusters.yaml --wait", "clusters.yaml --check", "--schema")

    def add_arguments(self, parser: CommandParser) -> None:
        what = parser.add_mutually_exclusive_group(required=True)
        what.add_argument(
            "file", nargs="?", help=_("a YAML or JSON file, or - for standard input")
        )
        what.add_argument(
            "--schema", action="store_true", help=_("print the file's JSON Schema")
        )
        # For `apply -f FILE`, as in kubectl
        parser.add_argument("-f", action="store_true", help=SUPPRESS)
        parser.add_argument(
            "--check",
            action="store_true",
            help=_("like --dry-run, but exit with 5 if anything differs"),
        )
        parser.add_argument(
            "--in-window",
            action="store_true",
            help=_("start operations only inside maintenance windows"),
        )
        self.add_start_arguments(parser)

    def required_access(self, args: Namespace) -> AccessLevel | None:
        return (
            AccessLevel.VIEW
            if args.check or args.schema
            else super().required_access(args)
        )

    def run(self, args: Namespace) -> ExitCode:
        if args.schema:
            self.print_json(build_schema())
            return ExitCode.DONE
        content = read_file_head(args.file, field="file", max_bytes=MAX_FILE_BYTES + 1)
        if not (args.dry_run or args.check):
            return self.start(
                args, partial(apply_file, self.actor, content, in_window=args.in_window)
            )
        plan = preview_apply(self.actor, content, args.accept, in_window=args.in_window)
        code = self.preview(args, plan)
        return code or (ExitCode.UNHEALTHY if args.check and plan.clusters else code)
