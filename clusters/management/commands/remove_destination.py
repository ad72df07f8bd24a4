"""Remove a backup destination from the command line."""

from argparse import Namespace
from dataclasses import asdict
from functools import partial

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions, queries
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.prompts import (
    add_accept,
    read_confirmation,
    with_accepted_warnings,
)


class Command(PanelCommand):
    """The copies at the destination are kept."""

    help = gettext_noop("Remove a backup destination; its copies are kept.")
    examples = ("offsite --confirm offsite",)
    performs = actions.remove_destination

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("name", help=_("name of the destination"))
        parser.add_argument("--confirm", metavar="NAME", help=_("the name again"))
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        destination = queries.destination_row(args.name)
        confirm = read_confirmation(
            self, args, destination.name, _("Type %s to remove it: ")
        )
        remove = partial(
            actions.remove_destination, self.actor, destination.name, confirm=confirm
        )
        with_accepted_warnings(
            self, args, lambda accept: remove(accept=accept), _("Do it anyway? [y/N] ")
        )
        if args.json:
            self.print_json(asdict(destination))
        else:
            self.print_line(
                _("Removed %s from the panel; its copies are kept.") % destination.name
            )
        return ExitCode.DONE
