"""Delete a cluster from the command line."""

from argparse import Namespace
from collections.abc import Iterator

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.actions import Asker
from clusters.management.asking import Exit
from clusters.management.consent import typed
from clusters.management.waiting import StartingCommand
from clusters.models.operation import State, Via
from clusters.queries import OperationProgress, RemovalView


class Command(StartingCommand):
    """Removes a cluster with all its data, once its name was typed."""

    help = gettext_noop("Delete a cluster and all its data.")
    examples = ("shop", "shop --confirm shop --wait")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument(
            "--confirm",
            metavar="NAME",
            help=_("the name again; this deletes all its data"),
        )
        parser.add_argument(
            "--snapshot",
            action="store_true",
            help=_("take a final snapshot first"),
        )
        super().add_arguments(parser)

    def run(self, given: Namespace) -> Exit:
        removal = queries.removal_of(given.name)
        question = _("Type %s to delete all this: ")
        confirm = typed(self, given, removal.name, question, _what_goes(removal))
        operation = actions.delete_cluster(
            Asker(user=None, via=Via.COMMAND),
            given.name,
            confirm=confirm,
            generation=removal.generation,
            snapshot=given.snapshot,
        )
        if operation.rules.rolls_back:  # its rollback removes the same things
            self.expected_states = (State.CANCELLED.value, State.SUCCEEDED.value)
        return self.report_operation(given, operation)

    def print_success(self, progress: OperationProgress) -> None:
        self.print_line(_("%s was deleted.") % progress.cluster)


def _what_goes(removal: RemovalView) -> Iterator[str]:
    container = _("%(name)s on %(host)s: container %(instance)s, volume %(data)s")
    process = _("%(name)s on %(host)s: its process and its data folder")
    for member in removal.members:
        yield (container if removal.in_containers else process) % {
            "name": member.name,
            "host": member.host,
            "instance": member.instance,
            "data": member.data,
        }
    if removal.network:
        yield _("network %s") % removal.network
