"""Run a recovery drill from the command line."""

from argparse import Namespace
from typing import Any

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.drill import start_drill
from clusters.management.base import ExitCode
from clusters.management.drill_lines import report_json, report_lines
from clusters.management.operation_start import OperationStartCommand
from clusters.queries import OperationProgress
from clusters.queries.backups.drill_reports import operation_drill


class Command(OperationStartCommand):
    """With `--wait`, prints the report, and fails if the drill does."""

    help = gettext_noop("Test a recovery from a backup destination alone.")
    examples = ("shop --wait", "shop --destination offsite --wait --json")
    performs = start_drill

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--destination",
            default="",
            metavar="NAME",
            help=_("default: the one that failed, or was drilled longest ago"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        operation = start_drill(self.actor, args.name, destination=args.destination)
        if not (args.json or args.destination):
            text = _("Destination: %s. To choose another one, use --destination.")
            self.print_line(text % operation.request["destination"])
        return self.report_operation(args, operation)

    def outcome(self, progress: OperationProgress) -> str:
        drill = operation_drill(progress)
        return "\n".join(report_lines(drill)) if drill else super().outcome(progress)

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(self.outcome(progress))

    def extra_json(self, progress: OperationProgress) -> dict[str, Any]:
        return report_json(progress)
