"""Show a migration from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.migration.requests import read_migration
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.migration_lines import migration_lines
from clusters.queries.migration.summary import summarize_migration


class Command(PanelCommand):
    """Reads only what the panel has stored."""

    help = gettext_noop("Show a migration, and the source's writes since the cut-over.")
    examples = ("shop",)
    access = AccessLevel.VIEW
    token_scope = TokenScope.CLUSTER

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster (source or target)"))

    def run(self, args: Namespace) -> ExitCode:
        view = read_migration(self.actor, args.name)
        if args.json:
            self.print_json(summarize_migration(view))
        for line in () if args.json else migration_lines(self, view):
            self.print_line(line)
        return ExitCode.DONE
