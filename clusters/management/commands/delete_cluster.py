"""Delete a cluster from the command line."""

from argparse import Namespace
from collections.abc import Iterator

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions.provisioning.dependents import preview_delete_problems
from clusters.core.provisioning.final_snapshot import FINAL_SNAPSHOT_DAYS
from clusters.management.base import ExitCode
from clusters.management.external.disconnect import DisconnectCommand
from clusters.management.prompts import (
    add_accept,
    read_confirmation,
    with_accepted_warnings,
)
from clusters.models import Operation
from clusters.models.guards.protection import require_unprotected
from clusters.models.operation import OperationKind, OperationState
from clusters.queries import OperationProgress, RemovalView
from clusters.queries.external.connection_choices import cluster_connection
from clusters.queries.texts import translate


class Command(DisconnectCommand):
    """Deletes a cluster and all its data after its name is confirmed."""

    help = gettext_noop("Delete a cluster and all its data.")
    examples = ("shop", "shop --confirm shop --wait")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--confirm",
            metavar="NAME",
            help=_("the name again; this deletes all its data"),
        )
        snapshot = parser.add_mutually_exclusive_group()
        snapshot.add_argument(
            "--snapshot",
            action="store_const",
            const=True,
            help=_("keep the final snapshot; by default, it expires after %s days")
            % FINAL_SNAPSHOT_DAYS,
        )
        snapshot.add_argument(
            "--no-snapshot",
            action="store_const",
            const=False,
            dest="snapshot",
            help=_("take no final snapshot; the writes since the last one are lost"),
        )
        parser.add_argument(
            "--skip-unreachable",
            action="store_true",
            help=_("do not wait for unreachable hosts; their data is left there"),
        )
        add_accept(parser)
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        removal = queries.preview_removal(args.name)
        require_unprotected(args.name)
        if removal.is_taken_over or cluster_connection(args.name):
            return self.disconnect(args)
        question = _("Type %s to delete all this: ")
        lines = list(_removal_lines(removal))
        if args.snapshot is False:
            lines.append(_("No final snapshot is taken."))
        if args.confirm is None and self.terminal.is_interactive():
            problems = preview_delete_problems(self.actor, args.name)
            lines += (translate(one.text) for one in problems)
        confirm = read_confirmation(self, args, removal.name, question, lines)

        def delete(accept: tuple[str, ...]) -> Operation:
            return actions.delete_cluster(
                self.actor,
                args.name,
                confirm=confirm,
                generation=removal.generation,
                snapshot=args.snapshot,
                skip_unreachable=args.skip_unreachable,
                accept=accept,
            )

        question = _("Continue anyway? [y/N] ")
        operation = with_accepted_warnings(self, args, delete, question)
        if operation.rules.creates_cluster:  # its rollback removes the same things
            self.expected_states = (
                OperationState.CANCELLED.value,
                OperationState.SUCCEEDED.value,
            )
        return self.report_operation(args, operation)

    def print_success(self, progress: OperationProgress) -> None:
        if progress.kind == OperationKind.DISCONNECT:
            super().print_success(progress)
        elif progress.kind == OperationKind.DELETE:
            self.print_line(progress.explanation)
        else:
            self.print_line(_("%s was deleted.") % progress.cluster)


def _removal_lines(removal: RemovalView) -> Iterator[str]:
    container = _("%(name)s on %(host)s: container %(instance)s, volume %(data)s")
    process = _("%(name)s on %(host)s: its process and its data folder")
    if removal.in_units:
        process = _("%(name)s on %(host)s: its systemd unit and its data folder")
    for member in removal.members:
        yield (container if removal.in_containers else process) % {
            "name": member.name,
            "host": member.host,
            "instance": member.instance,
            "data": member.data,
        }
    for old in removal.old_data:
        yield _("old data %(data)s on %(host)s") % {
            "data": old.volume,
            "host": old.host,
        }
    if removal.network:
        yield _("network %s") % removal.network
    if removal.unreachable:
        message = _(
            "Cannot reach %s. The delete waits, unless you add --skip-unreachable."
        )
        yield message % ", ".join(removal.unreachable)
