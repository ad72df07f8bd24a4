"""Delete a snapshot from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.prompts import add_accept
from clusters.queries.lookup import find_snapshot


class Command(PanelCommand):
    """Takes only an ID: a cluster name could mean another snapshot a moment later."""

    help = gettext_noop("Delete a snapshot.")
    examples = ("1f3a9c2e",)
    performs = actions.delete_snapshot

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("snapshot", help=_("snapshot ID or ID prefix"))
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        found = find_snapshot(args.snapshot, by_cluster=False, scope=self.actor.scope)
        row = actions.delete_snapshot(self.actor, found, accept=args.accept)
        if args.json:
            self.print_json({"id": str(row.pk), "file": row.key})
        else:
            self.print_line(_("%s was deleted.") % row)
        return ExitCode.DONE
