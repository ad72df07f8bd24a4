"""Show on the command line whether the panel makes changes."""

from argparse import Namespace

from django.utils.translation import gettext_noop

from clusters.actions.submission import AccessLevel
from clusters.management.base import ExitCode, PanelCommand
from clusters.management.takeover import print_takeover


class Command(PanelCommand):
    """Names the hosts and destinations that have another epoch."""

    help = gettext_noop("Show whether this panel makes changes.")
    examples = ("",)
    access = AccessLevel.VIEW

    def run(self, args: Namespace) -> ExitCode:
        print_takeover(self, args)
        return ExitCode.DONE
