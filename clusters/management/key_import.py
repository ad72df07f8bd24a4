"""The base class of the commands that import and copy keys."""

import json
from argparse import Namespace
from collections.abc import Sequence
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions.keyspace.imports import import_keys, preview_import
from clusters.actions.keyspace.staging import discard_file
from clusters.actions.submission import AccessLevel
from clusters.core.backups.import_plan import PlannedKey
from clusters.core.backups.key_import import ImportOptions, ImportPreview
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.management.base import ExitCode
from clusters.management.dry_runs import problems_json
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import add_accept, with_accepted_warnings
from clusters.management.tables import format_table
from clusters.queries import OperationProgress
from clusters.queries.advisory import report_advisory
from clusters.queries.texts import translate


class KeyImportCommand(OperationStartCommand):
    """Compares a staged file with a cluster, then writes its keys."""

    performs = import_keys

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--new-prefix", metavar="TEXT", help=_("write this in place of the prefix")
        )
        parser.add_argument(
            "--remove-prefix",
            action="store_true",
            help=_("write the keys without the prefix"),
        )
        parser.add_argument(
            "--keep-existing",
            action="store_true",
            help=_("only add keys; change no value"),
        )
        parser.add_argument(
            "--include-leased",
            action="store_true",
            help=_(
                "also write keys that have a lease; in another cluster they get none"
            ),
        )
        parser.add_argument(
            "--revision",
            type=int,
            default=0,
            metavar="N",
            help=_("skip keys written after this revision (default: the current one)"),
        )
        parser.add_argument(
            "--dry-run", action="store_true", help=_("list the keys and change nothing")
        )
        add_accept(parser)
        super().add_arguments(parser)

    def required_access(self, args: Namespace) -> AccessLevel | None:  # noqa: ARG002
        return self.access

    def import_file(
        self, args: Namespace, name: str, file_id: str, prefix: str
    ) -> ExitCode:
        options = ImportOptions(
            prefix=prefix,
            new_prefix=args.new_prefix,
            remove_prefix=args.remove_prefix,
            keep_existing=args.keep_existing,
            include_leased=args.include_leased,
            rename=getattr(args, "rename", False),
        )
        subjects = (self.actor, name, file_id, options)
        try:
            found = preview_import(*subjects, args.revision, accept=args.accept)
            if args.dry_run:
                self._print_preview(args, found)
                return ExitCode.DONE
            if not args.json:
                self._print_summary(found)
            operation = with_accepted_warnings(
                self,
                args,
                lambda codes: import_keys(
                    *subjects,
                    revision=found.revision,
                    cluster_id=found.cluster_id,
                    accept=codes,
                ),
                _("Do it anyway? [y/N] "),
            )
        finally:
            discard_file(self.actor, name, file_id)
        return self.report_operation(args, operation)

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(f"{progress.explanation} {progress.advice}".rstrip())

    def _print_summary(self, found: ImportPreview) -> None:
        self.print_line(_("Read as: %s.") % translate(found.describe_format()))
        self.print_line(_summarize(found))
        if found.deleted or found.remaining:
            template = _("Old keys to delete: %(deleted)s. To remain: %(remaining)s.")
            self.print_line(template % asdict(found))

    def _print_preview(self, args: Namespace, found: ImportPreview) -> None:
        problems = unaccepted_problems(report_advisory(found.problems), args.accept)
        if args.json:
            self.print_json(asdict(found) | {"problems": problems_json(problems)})
            return
        for line in _build_table(found.keys):
            self.print_line(line)
        if found.unlisted:
            self.print_line(_("Not listed: %s") % found.unlisted)
        # Only a dry run shows values, since the output of a script is often logged.
        for each in found.samples:
            value = json.dumps(each.value, ensure_ascii=False)
            self.print_data(f"{each.key} = {value} ({each.size} B)")
        self._print_summary(found)
        for problem in problems:
            self.print_line(f"{problem.code}: {translate(problem.text)}")
        template = _("To skip keys that are written from now on, add: --revision %s")
        self.print_line(template % found.revision)


def _build_table(keys: Sequence[PlannedKey]) -> list[str]:
    headings = (_("ACTION"), _("NEW"), _("CLUSTER"), _("KEY"))
    rows = [
        (
            translate(each.describe_action()),
            f"{each.snapshot_size} B",
            "-" if each.live_size is None else f"{each.live_size} B",
            each.key if each.key == each.old_key else f"{each.old_key} -> {each.key}",
        )
        for each in keys
    ]
    return format_table([headings, *rows]) if rows else []


def _summarize(found: ImportPreview) -> str:
    template = _(
        "To add: %(added)s. To change: %(changed)s. Equal already: %(unchanged)s. Kept "
        "with another value: %(kept)s. Skipped for their lease: %(leased)s."
    )
    hint = " " + _("To write those too, add --include-leased.") if found.leased else ""
    return template % asdict(found) + hint
