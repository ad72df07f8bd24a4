"""Show one host on the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.hosts import print_host


class Command(PanelCommand):
    """Prints the result of the last check, and what to do about each problem."""

    help = gettext_noop("Show a host with its members and problems.")
    examples = ("db1",)
    access = AccessLevel.VIEW

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the host"))

    def run(self, args: Namespace) -> ExitCode:
        print_host(self, args, queries.host_page(args.name))
        return ExitCode.DONE
