"""Remove the heartbeat URL from the command line."""

from argparse import Namespace

from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """The outside service will then report the panel as down."""

    help = gettext_noop("Stop requesting the heartbeat URL.")
    examples = ("",)
    performs = actions.remove_heartbeat

    def run(self, args: Namespace) -> ExitCode:
        actions.remove_heartbeat(self.actor)
        channels.print_heartbeat(self, args)
        return ExitCode.DONE
