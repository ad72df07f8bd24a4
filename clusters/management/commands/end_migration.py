"""End a migration from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters.actions.migration.requests import end_migration
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.prompts import add_accept, with_accepted_warnings


class Command(PanelCommand):
    """Frees both clusters for another migration."""

    help = gettext_noop("Forget a migration, and stop watching its source for writes.")
    examples = ("shop",)
    performs = end_migration

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the cluster (source or target)"))
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        with_accepted_warnings(
            self,
            args,
            lambda accept: end_migration(self.actor, args.name, accept=accept),
            _("Continue anyway? [y/N] "),
        )
        if args.json:
            self.print_json({"cluster": args.name, "ended": True})
        else:
            self.print_line(_("The migration has ended. Neither cluster was changed."))
        return ExitCode.DONE
