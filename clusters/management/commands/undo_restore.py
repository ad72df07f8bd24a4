"""Undo an in-place restore from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.actions.backups.restore_dry_run import preview_undo, read_undo
from clusters.core.errors import SpecError
from clusters.management.base import ExitCode
from clusters.management.dry_runs import dry_run_exit_code, plan_lines, problems_json
from clusters.management.prompts import read_confirmation, with_accepted_warnings
from clusters.management.restore_arguments import add_keep_revision
from clusters.management.restore_command import RestoreCommand
from clusters.queries import OperationProgress
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.dry_runs import restore_notes
from clusters.queries.backups.undo import UndoPreview


class Command(RestoreCommand):
    """Returns to the pre-restore data and sets the current data aside."""

    help = gettext_noop("Undo a restore in place, or redo one that was undone.")
    examples = ("shop --dry-run", "shop", "shop --confirm shop --wait")
    performs = actions.undo_restore

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--confirm", metavar="NAME", help=_("the name again, as confirmation")
        )
        parser.add_argument(
            "--accept",
            action="append",
            default=[],
            metavar="CODE",
            help=_("warning to accept, such as exceeds_quota"),
        )
        parser.add_argument(
            "--dry-run",
            action="store_true",
            help=_("show what would be lost, and change nothing"),
        )
        add_keep_revision(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        if args.dry_run:
            return self._print_dry_run(args)
        question = _("Type %s to return to the pre-restore data: ")
        preview = read_undo(self.actor, args.name)
        errors = [problem for problem in preview.problems if not problem.can_accept]
        if errors and args.confirm is None and self.terminal.is_interactive():
            raise SpecError(errors)
        self._lead(args, preview)
        self.is_redo = preview.is_redo
        if self.is_redo:
            question = _("The restore is already undone. Type %s to redo it: ")
        if args.confirm is None:  # warn before the question
            report_advisory(preview.problems)
        confirm = read_confirmation(self, args, args.name, question)
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: actions.undo_restore(
                self.actor,
                args.name,
                confirm=confirm,
                raise_revision=not args.keep_revision,
                accept=codes,
            ),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def _print_dry_run(self, args: Namespace) -> ExitCode:
        with self.warnings_held_back():
            preview = preview_undo(self.actor, args.name, accept=args.accept)
            self._lead(args, preview)
        if args.json:
            problems = problems_json(preview.problems)
            self.print_json(asdict(preview) | {"problems": problems})
        for line in () if args.json else plan_lines((), preview.problems):
            self.print_line(line)
        return dry_run_exit_code(preview.problems)

    def _lead(self, args: Namespace, preview: UndoPreview) -> None:
        if all(problem.can_accept for problem in preview.problems):
            self.lead_with_keys(args, preview.keys_now, preview.keys_afterwards)
            if not args.json:
                self.print_line(
                    _(
                        "All writes since the last restore or undo are discarded. The "
                        "current data is saved as a snapshot first."
                    )
                )
            notes = restore_notes(args.name, raises=not args.keep_revision)
            self.report_client_notes(args, notes)

    def print_success(self, progress: OperationProgress) -> None:
        undone = _("%s serves the pre-restore data again.")
        redone = _("%s serves the restored data again.")
        self.print_line((redone if self.is_redo else undone) % progress.cluster)
