"""Replace the panel's SSH key."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.prompts import add_accept, with_accepted_warnings


class Command(PanelCommand):
    """For a key that has leaked, or that was lost with the panel's secret key."""

    help = gettext_noop("Replace the panel's SSH key and print the new public key.")
    examples = ("--accept key_in_use",)
    performs = actions.replace_panel_key

    def add_arguments(self, parser: CommandParser) -> None:
        add_accept(parser)

    def run(self, args: Namespace) -> ExitCode:
        key = with_accepted_warnings(
            self,
            args,
            lambda accept: actions.replace_panel_key(self.actor, accept=accept),
            _("Replace it anyway? [y/N] "),
        )
        if args.json:
            self.print_json({"public_key": key})
        else:
            self.print_line(key)
        return ExitCode.DONE
