"""Delete a discovery store from the command line."""

from argparse import Namespace
from dataclasses import asdict
from functools import partial

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode
from clusters.management.operation_start import OperationStartCommand
from clusters.management.prompts import (
    add_accept,
    read_confirmation,
    with_accepted_warnings,
)
from clusters.models.operation import OperationKind, OperationState
from clusters.queries import OperationProgress, StorePage


class Command(OperationStartCommand):
    """Deletes a managed store with its data, or unregisters an external one."""

    help = gettext_noop("Delete a discovery store, or remove an external one.")
    examples = ("etcd-discovery --confirm etcd-discovery --wait",)
    performs = actions.delete_store

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the store"))
        parser.add_argument(
            "--confirm",
            metavar="NAME",
            help=_("the name again; this deletes its tokens"),
        )
        add_accept(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        store = queries.store_page(args.name)
        params = {"name": store.name, "count": store.fresh_tokens}
        unused = _("%(name)s has %(count)s unused tokens.") % params
        confirm = read_confirmation(
            self, args, store.name, _("Type %s to delete it: "), [unused]
        )
        delete = partial(actions.delete_store, self.actor, store.name, confirm=confirm)
        operation = with_accepted_warnings(
            self,
            args,
            lambda accept: delete(accept=accept),
            _("Continue anyway? [y/N] "),
        )
        if operation is None:
            return self._report_removed(args, store)
        if operation.rules.creates_cluster:  # its rollback removes the same things
            self.expected_states = (
                OperationState.CANCELLED.value,
                OperationState.SUCCEEDED.value,
            )
        return self.report_operation(args, operation)

    def print_success(self, progress: OperationProgress) -> None:
        if progress.kind == OperationKind.DELETE:
            self.print_line(progress.explanation)
        else:
            self.print_line(_("%s was deleted.") % progress.cluster)

    def _report_removed(self, args: Namespace, store: StorePage) -> ExitCode:
        if args.json:
            self.print_json(asdict(store))
        else:
            self.print_line(
                _("Removed %s from the panel; the store itself keeps running.")
                % store.name
            )
        return ExitCode.DONE
