"""Base class for commands that act on an existing operation."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.queries.lookup import find_operation


class OperationControlCommand(OperationStartCommand):
    """Calls its action with an operation, given by ID, ID prefix or cluster name."""

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "operation",
            help=_("operation ID, ID prefix, or cluster name"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        operation = type(self).performs(
            self.actor, find_operation(args.operation, scope=self.actor.scope)
        )
        return self.report_operation(args, operation)
