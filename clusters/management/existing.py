"""Commands about an operation that exists."""

from argparse import Namespace
from typing import ClassVar
from uuid import UUID

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _

from clusters.actions import Asker
from clusters.management.asking import Exit
from clusters.management.waiting import StartingCommand
from clusters.models import Operation
from clusters.models.operation import Via
from clusters.queries.finding import find_operation


class OperationCommand(StartingCommand):
    """Finds it by what a person knows of it, and asks for one thing."""

    action: "ClassVar[staticmethod[[Asker, UUID], Operation]]"

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "operation",
            help=_("operation ID, ID prefix, or cluster name"),
        )
        super().add_arguments(parser)

    def run(self, given: Namespace) -> Exit:
        asker = Asker(user=None, via=Via.COMMAND)
        operation = type(self).action(asker, find_operation(given.operation))
        return self.report_operation(given, operation)
