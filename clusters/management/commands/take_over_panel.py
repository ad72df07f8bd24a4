"""Let a restored or superseded panel make changes, from the command line."""

from argparse import Namespace

from django.utils.translation import gettext_noop

from clusters.actions.takeover import take_over
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.takeover import print_takeover


class Command(PanelCommand):
    """Does not wait for the workers, which record the epoch."""

    help = gettext_noop("Let this panel make changes, in place of any other copy.")
    examples = ("",)
    performs = take_over

    def run(self, args: Namespace) -> ExitCode:
        take_over(self.actor)
        print_takeover(self, args)
        return ExitCode.DONE
