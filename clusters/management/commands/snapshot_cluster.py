"""Take a snapshot from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.snapshots import snapshot_table
from clusters.queries import OperationProgress


class Command(OperationStartCommand):
    """With `--wait`, prints the new snapshot."""

    help = gettext_noop("Take a snapshot of a cluster.")
    examples = ("shop --wait",)
    performs = actions.take_snapshot

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        return self.report_operation(args, actions.take_snapshot(self.actor, args.name))

    def print_success(self, progress: OperationProgress) -> None:
        rows, _more = queries.snapshot_list(cluster=progress.cluster, limit=1)
        self.print_table(snapshot_table(rows))
