"""Base class for the commands that can disconnect an external cluster."""

from argparse import Namespace
from functools import partial

from django.utils.translation import gettext as _

from clusters import queries
from clusters.actions.external.disconnect import disconnect_cluster
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import read_confirmation, with_accepted_warnings
from clusters.queries import OperationProgress


class DisconnectCommand(OperationStartCommand):
    """Says that the cluster keeps running, and disconnects it once confirmed."""

    performs = disconnect_cluster

    def disconnect(self, args: Namespace) -> ExitCode:
        removal = queries.preview_removal(args.name)
        if not args.json:
            message = _(
                "The external cluster %s is only disconnected: it keeps running with "
                "all its data, and its snapshots are kept."
            )
            if removal.is_taken_over:
                message = _("%s keeps running: another panel manages it.")
            self.print_line(message % removal.name)
        question = _("Type %s to disconnect it: ")
        disconnect = partial(
            disconnect_cluster,
            self.actor,
            args.name,
            confirm=read_confirmation(self, args, removal.name, question),
            generation=removal.generation,
            snapshot=bool(args.snapshot),
        )
        operation = with_accepted_warnings(
            self,
            args,
            lambda codes: disconnect(accept=codes),
            _("Do it anyway? [y/N] "),
        )
        return self.report_operation(args, operation)

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(_("%s was disconnected.") % progress.cluster)
