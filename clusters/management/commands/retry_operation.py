"""Retry an operation from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode
from clusters.management.operation_control import OperationControlCommand
from clusters.management.provisioning import ProvisioningCommand
from clusters.models.operation import OperationKind
from clusters.queries import OperationProgress
from clusters.queries.lookup import find_operation


class Command(OperationControlCommand, ProvisioningCommand):
    """Starts a new operation that does what the old one did not finish."""

    help = gettext_noop("Retry an operation that did not succeed.")
    examples = ("shop --wait", "1f3a9c2e")
    performs = actions.retry_operation

    def add_arguments(self, parser: CommandParser) -> None:
        super().add_arguments(parser)
        parser.add_argument(
            "--no-snapshot",
            action="store_true",
            help=_("continue without the safety snapshot at which it stopped"),
        )

    def run(self, args: Namespace) -> ExitCode:
        operation = actions.retry_operation(
            self.actor,
            find_operation(args.operation, scope=self.actor.scope),
            snapshot=not args.no_snapshot,
        )
        return self.report_operation(args, operation)

    def print_success(self, progress: OperationProgress) -> None:
        if progress.cluster_exists:
            super().print_success(progress)
        else:
            self.print_line(self.outcome(progress))
            if progress.kind == OperationKind.DELETE:
                self.print_line(progress.explanation)
