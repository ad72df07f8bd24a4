"""List or export the results of recovery drills on the command line."""

from argparse import Namespace
from collections.abc import Sequence
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.backups.drill_export import export_drills
from clusters.actions.submission import AccessLevel
from clusters.actions.table_export import MEDIA_TYPES
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand, add_limit, validate_limit
from clusters.management.list_tables import SHORT_ID
from clusters.management.tables import format_table
from clusters.queries.backups.drill_reports import (
    DrillRow,
    drill_rows,
    parse_drill_filter,
)


class Command(PanelCommand):
    """Prints the newest results, or with `--format` all that match."""

    help = gettext_noop("List or export the results of recovery drills.")
    examples = ("", "--cluster shop", "--since 2030-01-01 --format csv")
    access = AccessLevel.VIEW
    token_scope = TokenScope.FILTERED

    def add_arguments(self, parser: CommandParser) -> None:
        add = parser.add_argument
        add("--cluster", metavar="NAME", help=_("only those of this cluster"))
        add("--destination", metavar="NAME", help=_("only those of this destination"))
        add("--since", metavar="DATE", help=_("the first day or time, in UTC"))
        add("--until", metavar="DATE", help=_("the last day or time, in UTC"))
        add(
            "--format",
            choices=list(MEDIA_TYPES),
            help=_("print all matching entries in this format"),
        )
        add_limit(parser)

    def run(self, args: Namespace) -> ExitCode:
        validate_limit(args.limit)
        selection = parse_drill_filter(vars(args))
        if args.format:
            for chunk in export_drills(self.actor, selection, args.format):
                self.stdout.write(chunk, ending="")
            return ExitCode.DONE
        rows, more = drill_rows(selection, self.actor.scope, limit=args.limit)
        if args.json:
            self.print_json([asdict(row) for row in rows])
        elif rows:
            self.print_table(_format_results(rows))
        else:
            self.print_line(_("No drills found."))
        if more:
            self.print_error(_("There are more. Raise --limit to see them."))
        return ExitCode.DONE


def _format_results(rows: Sequence[DrillRow]) -> list[str]:
    headings = (
        *(_("OPERATION"), _("TIME (UTC)"), _("CLUSTER"), _("DESTINATION")),
        *(_("OUTCOME"), _("RECOVERY"), _("WOULD HAVE LOST"), _("DETAILS")),
    )
    return format_table([headings, *map(_format_result, rows)])


def _format_result(row: DrillRow) -> tuple[str, ...]:
    return (
        row.operation[:SHORT_ID],
        f"{row.finished_at:%Y-%m-%d %H:%M}",
        row.cluster,
        row.destination,
        row.outcome,
        row.recovery_time or "-",
        row.loss or "-",
        row.caveat,
    )
