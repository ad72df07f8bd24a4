"""End a silence from the command line."""

from argparse import Namespace
from dataclasses import asdict

from django.core.management.base import CommandParser
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management.base import ExitCode, PanelCommand
from clusters.queries.alerts.silences import find_silence, silence_row


class Command(PanelCommand):
    """Succeeds also if the silence has already expired."""

    help = gettext_noop("End a silence now.")
    examples = ("3f2a9c1e",)
    performs = actions.expire_silence

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("silence", help=_("ID of the silence, or its beginning"))

    def run(self, args: Namespace) -> ExitCode:
        silence_id = find_silence(args.silence, scope=self.actor.scope)
        actions.expire_silence(self.actor, silence_id)
        if args.json:
            self.print_json(asdict(silence_row(silence_id)))
        else:
            self.print_line(_("The silence has expired."))
        return ExitCode.DONE
