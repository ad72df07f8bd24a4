"""Replace a webhook's signing secret from the command line."""

from argparse import Namespace

from django.core.management.base import CommandParser
from django.utils.translation import gettext_noop

from clusters import actions
from clusters.management import channels
from clusters.management.base import ExitCode, PanelCommand


class Command(PanelCommand):
    """Prints the new secret, which is not shown again."""

    help = gettext_noop("Replace the signing secret of a webhook.")
    examples = ("on-call",)
    performs = actions.replace_channel_secret

    def add_arguments(self, parser: CommandParser) -> None:
        channels.add_channel_argument(parser)

    def run(self, args: Namespace) -> ExitCode:
        saved = actions.replace_channel_secret(self.actor, args.name)
        channels.print_saved(self, args, saved)
        return ExitCode.DONE
