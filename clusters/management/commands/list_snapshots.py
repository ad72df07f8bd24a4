"""List snapshots on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand, add_limit, validate_limit
from clusters.management.snapshots import snapshot_table
from clusters.queries.advisory import report_advisory
from clusters.queries.unlisted_destinations import unlisted_notes


class Command(PanelCommand):
    """Prints one line per snapshot, including those of deleted clusters."""

    help = gettext_noop("List snapshots, newest first.")
    examples = ("", "--cluster shop")
    access = AccessLevel.VIEW
    token_scope = TokenScope.FILTERED

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--cluster",
            default="",
            metavar="NAME",
            help=_("only those of this cluster"),
        )
        add_limit(parser)

    def run(self, args: Namespace) -> ExitCode:
        validate_limit(args.limit)
        rows, _more = queries.snapshot_list(
            cluster=args.cluster, limit=args.limit, scope=self.actor.scope
        )
        report_advisory(unlisted := unlisted_notes())
        if args.json:
            self.print_json([asdict(row) for row in rows])
        elif rows:
            self.print_table(snapshot_table(rows))
        elif not unlisted:
            self.print_line(_("No snapshots found."))
        return ExitCode.DONE
