"""Base class for commands that act on an existing operation."""

from argparse import Namespace
from typing import ClassVar
from uuid import UUID

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions import Actor
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.models import Operation
from clusters.queries.lookup import find_operation


class OperationControlCommand(OperationStartCommand):
    """Finds an operation by ID, ID prefix or cluster name and applies `action`."""

    action: "ClassVar[staticmethod[[Actor, UUID], Operation]]"
    access = AccessLevel.CHANGE
    token_scope = TokenScope.OPERATION

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "operation",
            help=_("operation ID, ID prefix, or cluster name"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        operation = type(self).action(
            self.actor, find_operation(args.operation, scope=self.actor.scope)
        )
        return self.report_operation(args, operation)
