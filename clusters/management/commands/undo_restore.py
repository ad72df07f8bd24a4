"""Undo an in-place restore from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import read_confirmation, with_accepted_warnings
from clusters.management.restore_arguments import add_keep_revision
from clusters.queries import OperationProgress
from clusters.queries.advisory import report_advisory
from clusters.queries.backups.undo import pre_restore_view, undo_problems


class Command(OperationStartCommand):
    """Returns to the pre-restore data and sets the current data aside."""

    help = gettext_noop("Undo a restore in place, or redo one that was undone.")
    examples = ("shop", "shop --confirm shop --wait")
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
        add_keep_revision(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        question = _("Type %s to return to the pre-restore data: ")
        earlier = pre_restore_view(args.name)
        self.is_redo = earlier is not None and earlier.is_undone
        if self.is_redo:
            question = _("The restore is already undone. Type %s to redo it: ")
        if args.confirm is None:  # warn before the question
            report_advisory(undo_problems(args.name))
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

    def print_success(self, progress: OperationProgress) -> None:
        undone = _("%s serves the pre-restore data again.")
        redone = _("%s serves the restored data again.")
        self.print_line((redone if self.is_redo else undone) % progress.cluster)
