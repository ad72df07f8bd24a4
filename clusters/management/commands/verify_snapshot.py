"""Verify a snapshot from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.snapshots import add_snapshot_argument
from clusters.queries import OperationProgress
from clusters.queries.lookup import find_snapshot


class Command(OperationStartCommand):
    """Starts a temporary member on the snapshot and compares its data."""

    help = gettext_noop("Verify a snapshot by a test restore.")
    examples = ("shop --wait", "1f3a9c2e --wait")
    performs = actions.verify_snapshot

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        found = find_snapshot(args.snapshot, scope=self.actor.scope)
        return self.report_operation(args, actions.verify_snapshot(self.actor, found))

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(_("The snapshot of %s can be restored.") % progress.cluster)
