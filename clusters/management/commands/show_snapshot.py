"""Show a snapshot on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.snapshots import add_snapshot_argument, snapshot_details
from clusters.queries.lookup import find_snapshot


class Command(PanelCommand):
    """Prints one line per field."""

    help = gettext_noop("Show a snapshot's revision, verification and copies.")
    examples = ("1f3a9c2e", "shop --json")
    access = AccessLevel.VIEW
    token_scope = TokenScope.SNAPSHOT

    def add_arguments(self, parser: CommandParser) -> None:
        add_snapshot_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        row = queries.snapshot_row(find_snapshot(args.snapshot, scope=self.actor.scope))
        if args.json:
            self.print_json(asdict(row))
        else:
            self.print_line("\n".join(snapshot_details(row)))
        return ExitCode.DONE
