"""List a cluster's members on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.tables import member_table


class Command(PanelCommand):
    """Prints the members as of the last health check."""

    help = gettext_noop("List a cluster's members with their status and URLs.")
    examples = ("shop", "shop --json")
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster"))

    def run(self, args: Namespace) -> ExitCode:
        members = queries.cluster_page(args.name, scope=self.actor.scope).members
        if args.json:
            self.print_json([asdict(member) for member in members])
        else:
            self.print_line("\n".join(member_table(members)))
        return ExitCode.DONE
