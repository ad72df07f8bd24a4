"""List operations on the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import queries
from clusters.actions.submission import AccessLevel
from clusters.actions.token_scope import TokenScope
from clusters.management.base import ExitCode, PanelCommand, add_limit, validate_limit
from clusters.management.list_tables import operation_table, validate_states
from clusters.models.operation import OperationState


class Command(PanelCommand):
    """Prints one line per operation, newest first."""

    help = gettext_noop("List operations, newest first.")
    examples = ("", "--cluster shop --state failed")
    access = AccessLevel.VIEW
    token_scope = TokenScope.FILTERED

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "--cluster",
            default="",
            metavar="NAME",
            help=_("only those of this cluster"),
        )
        parser.add_argument(
            "--state",
            default="",
            metavar="STATE",
            help=_("only those in this state: %s") % ", ".join(OperationState.values),
        )
        add_limit(parser)

    def run(self, args: Namespace) -> ExitCode:
        validate_limit(args.limit)
        validate_states(filter(None, [args.state]), OperationState.values)
        operations, _more = queries.operation_list(
            cluster_name=args.cluster,
            state=args.state,
            limit=args.limit,
            scope=self.actor.scope,
        )
        if args.json:
            self.print_json([asdict(operation) for operation in operations])
        elif operations:
            self.print_table(operation_table(operations))
        else:
            self.print_line(_("No operations found."))
        return ExitCode.DONE
