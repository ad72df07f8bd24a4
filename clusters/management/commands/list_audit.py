"""List or export the audit log on the command line."""

from argparse import Namespace
from collections.abc import Sequence
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.audit_export import export_audit_log
from clusters.actions.submission import AccessLevel
from clusters.actions.table_export import MEDIA_TYPES
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand, add_limit, validate_limit
from clusters.management.tables import format_table
from clusters.models.audit import Outcome
from clusters.queries.audit.entries import AuditRow, audit_list
from clusters.queries.audit.filters import INTERFACES, parse_filter


class Command(PanelCommand):
    """Prints the newest entries, or with `--export` all that match."""

    help = gettext_noop("List or export the audit log.")
    examples = (
        "",
        "--cluster shop --action snapshot",
        "--since 2030-01-01 --export csv",
    )
    access = AccessLevel.VIEW
    token_scope = TokenScope.FILTERED

    def add_arguments(self, parser: CommandParser) -> None:
        add = parser.add_argument
        add("--user", metavar="NAME", help=_("only those of this user"))
        add("--cluster", metavar="NAME", help=_("only those of this cluster"))
        add("--action", help=_("only this action, or all actions of a subject"))
        add("--target", help=_("only this key or other target; end a prefix with *"))
        add("--outcome", help=_("only this outcome: %s") % ", ".join(Outcome.values))
        add("--interface", help=_("only this interface: %s") % ", ".join(INTERFACES))
        add("--since", metavar="DATE", help=_("the first day or time, in UTC"))
        add("--until", metavar="DATE", help=_("the last day or time, in UTC"))
        add(
            "--export",
            choices=list(MEDIA_TYPES),
            help=_("print all matching entries in this format"),
        )
        add_limit(parser)

    def run(self, args: Namespace) -> ExitCode:
        validate_limit(args.limit)
        selection = parse_filter(vars(args))
        if args.export:
            for chunk in export_audit_log(self.actor, selection, args.export):
                self.stdout.write(chunk, ending="")
            return ExitCode.DONE
        rows, more = audit_list(self.actor, selection, limit=args.limit)
        if args.json:
            self.print_json([asdict(row) for row in rows])
        elif rows:
            self.print_table(_format_entries(rows))
        else:
            self.print_line(_("No entries found."))
        if more:
            self.print_error(_("There are more. Raise --limit to see them."))
        return ExitCode.DONE


def _format_entries(rows: Sequence[AuditRow]) -> list[str]:
    headings = (
        *(_("TIME (UTC)"), _("USER"), _("FROM"), _("ACTION")),
        *(_("CLUSTER"), _("OUTCOME"), _("DETAILS")),
    )
    return format_table([headings, *map(_format_entry, rows)])


def _format_entry(row: AuditRow) -> tuple[str, ...]:
    changes = (
        f"{name}: {' → '.join(filter(None, (old, new)))}"
        for name, old, new in row.changes
    )
    return (
        f"{row.time:%Y-%m-%d %H:%M:%S}",
        f"{row.user} ({row.token})" if row.token else row.user or "-",
        f"{row.interface} {row.address}".strip(),
        row.action,
        _("%s (deleted)") % row.cluster if row.cluster_deleted else row.cluster or "-",
        _("accepted, then failed") if row.has_failed_later else row.outcome,
        "; ".join(filter(None, (row.target, row.code, *changes))),
    )
