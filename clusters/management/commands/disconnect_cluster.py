"""Disconnect an external cluster from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.management.base import ExitCode
from clusters.management.external.disconnect import DisconnectCommand
from clusters.queries.external.connection_choices import require_connection


class Command(DisconnectCommand):
    """Refuses a cluster that this panel manages, so it can never delete data."""

    help = gettext_noop("Disconnect an external cluster. It keeps running.")
    examples = ("k8s", "k8s --confirm k8s --wait")

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))
        parser.add_argument("--confirm", metavar="NAME", help=_("the name again"))
        parser.add_argument(
            "--snapshot",
            action="store_true",
            help=_("take a final snapshot first; it lacks any writes that follow"),
        )
        super().add_arguments(parser)

    def run(self, args: Namespace) -> ExitCode:
        if not queries.preview_removal(args.name).is_taken_over:
            require_connection(args.name)
        return self.disconnect(args)
