"""Show the heartbeat on the command line."""

from argparse import Namespace

from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the redacted URL and the last result."""

    help = gettext_noop("Show the heartbeat URL and its last result.")
    examples = ("",)
    access = AccessLevel.MANAGE_NOTIFICATIONS

    def run(self, args: Namespace) -> ExitCode:
        channels.print_heartbeat(self, args)
        return ExitCode.DONE
