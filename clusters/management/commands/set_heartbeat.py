"""Set the heartbeat URL from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """A worker requests it within seconds."""

    help = gettext_noop("Set the URL that is requested while alerts are evaluated.")
    examples = ("--url-file url.txt",)
    performs = actions.set_heartbeat

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_url_arguments(parser, required=True)

    def run(self, args: Namespace) -> ExitCode:
        url = channels.read_url(args) or ""
        actions.set_heartbeat(self.actor, url)
        channels.print_heartbeat(self, args)
        return ExitCode.DONE
